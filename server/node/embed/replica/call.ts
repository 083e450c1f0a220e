/**
 * The bytes of a command of somebody's own machine, and of what it answers.
 *
 *     version 1 | caller 8 | sequence 8 | lowest unanswered sequence 8 | sent at 8 | JSON
 *
 * Numbers are little-endian floats. "Sent at" is in cluster time: an old copy is told by it.
 */
import { asBuffer } from "../../../../storage/index.ts";

/** Never 2, because an entry that begins with 2 is a list of commands (raft/command-list.ts). */
const VERSION = 1;
const HEADER_BYTES = 33;

export interface MachineCall {
  /** A random number that identifies the calling process. */
  readonly caller: number;
  /** The number of the call within its origin, from 1. */
  readonly sequence: number;
  /** The caller has the answers to all calls before this one. */
  readonly lowestUnanswered: number;
  readonly sentAt: number;
  readonly json: string;
}

export function encodeCall(call: MachineCall): Uint8Array {
  const json = Buffer.from(call.json);
  const bytes = Buffer.allocUnsafeSlow(HEADER_BYTES + json.length);
  bytes[0] = VERSION;
  bytes.writeDoubleLE(call.caller, 1);
  bytes.writeDoubleLE(call.sequence, 9);
  bytes.writeDoubleLE(call.lowestUnanswered, 17);
  bytes.writeDoubleLE(call.sentAt, 25);
  json.copy(bytes, HEADER_BYTES);
  return bytes;
}

/** Returns undefined if the bytes are not a call. All replicas answer this in the same way. */
export function decodeCall(command: Uint8Array): MachineCall | undefined {
  if (command[0] !== VERSION || command.length < HEADER_BYTES) return undefined;
  const bytes = asBuffer(command);
  return {
    caller: bytes.readDoubleLE(1),
    sequence: bytes.readDoubleLE(9),
    lowestUnanswered: bytes.readDoubleLE(17),
    sentAt: bytes.readDoubleLE(25),
    json: bytes.toString("utf8", HEADER_BYTES),
  };
}

/** The answer to a call, as JSON. `late`: an old copy that was not executed. */
export type MachineAnswer =
  | { readonly kind: "done"; readonly result: unknown; readonly loss?: string }
  | { readonly kind: "thrown"; readonly message: string }
  | { readonly kind: "late" };
