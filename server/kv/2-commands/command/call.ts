/**
 * Carries a call to the leader. A call is a request, such as a script, that the leader executes
 * itself, so that the log only gets the effects (server/replica/requests/calls.ts).
 *
 * A call is encoded as a command whose condition never holds. A leader of a release without calls
 * appends that command, nothing changes, and the answer shows that. So calls need no feature level.
 */

import { textOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { KvResult } from "../results/result.ts";
import { decodeCommand } from "./command-decoder.ts";
import { AUTHOR_BYTES } from "./command-layout.ts";
import type { Operation } from "./operation.ts";
import { encodeRun, HAS_PRINCIPAL } from "./wide-command.ts";

const KEY = "call";
const FLAGS_AT = 2;

export function encodeCall(payload: ByteString): Buffer {
  const operation: Operation<ByteString> = {
    kind: "put",
    key: KEY,
    value: payload,
    type: "binary",
    condition: { kind: "none" },
    expiry: { kind: "none" },
    wantPrevious: false,
  };
  const never = { kind: "create-revision", key: KEY, operator: "<", operand: 0 } as const;
  return encodeRun(
    [{ kind: "block", compares: [never], steps: [{ kind: "operation", operation }] }],
    {},
  );
}

/** The common prefix of all calls without an author. */
const BEGINNING = encodeCall("").subarray(0, encodeCall("").indexOf(KEY) + KEY.length);

/** Runs for every write, so it first compares the bytes that are most likely to differ. */
export function isCall(command: Uint8Array): boolean {
  if (command[1] !== BEGINNING[1] || command[0] !== BEGINNING[0]) return false;
  const flags = command[FLAGS_AT];
  if (flags !== 0 && flags !== HAS_PRINCIPAL) return false;
  const skipped = flags === 0 ? 0 : AUTHOR_BYTES;
  for (let at = BEGINNING.length - 1; at > FLAGS_AT; at -= 1) {
    if (command[at + skipped] !== BEGINNING[at]) return false;
  }
  return true;
}

export interface DecodedCall {
  /** The number of the author's token; 0 without one. */
  readonly author: number;
  readonly payload: ByteString;
}

export function decodeCall(command: Uint8Array): DecodedCall | undefined {
  const decoded = decodeCommand(command);
  const part = decoded.kind === "run" ? decoded.run[0] : undefined;
  const step = part?.kind === "block" ? part.steps[0] : undefined;
  const operation = step?.kind === "operation" ? step.operation : undefined;
  if (decoded.kind !== "run" || operation?.kind !== "put") return undefined;
  return { author: decoded.author, payload: textOf(operation.value) };
}

const NUMBERS = { revision: 0, createRevision: 0, version: 0, lease: 0 } as const;
const UNWRITTEN = { ...NUMBERS, expiresAt: 0, time: 0, principal: 0, type: "binary" } as const;

/** Wraps the answer to a call: texts that only the sender of the call interprets. */
export function answerToCall(texts: readonly ByteString[]): KvResult {
  const results = texts.map(
    (value) => ({ kind: "record", record: { value, ...UNWRITTEN } }) as const,
  );
  return { kind: "run", results };
}

/** Returns undefined if the leader's release does not support calls. */
export function textsOfAnswer(result: KvResult): readonly ByteString[] | undefined {
  if (result.kind !== "run") return undefined;
  const texts: ByteString[] = [];
  for (const one of result.results) {
    if (one.kind !== "record" || typeof one.record !== "object") return undefined;
    texts.push(one.record.value.toString());
  }
  return texts;
}
