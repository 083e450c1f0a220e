/**
 * A range may need a long end although all keys are short: the range of one key of 1,024 bytes, or
 * one that an etcd client sent. Below feature level 8, the log cannot contain such an end, so it is
 * replaced with a short one that covers the same short keys.
 */
import { LEVEL_8 } from "../../1-store/feature-level.ts";
import { LEVEL_FLAGS } from "./operation-encodings.ts";
import {
  decodeWideCommand,
  encodeNested,
  encodeRun,
  requestIdOf,
  WIDE_VERSION,
} from "./wide-command.ts";

const LEVEL_FLAG = LEVEL_FLAGS[LEVEL_8] >> 8;

/** Whether a command may have a long key or bound. Does not decode the command. */
export function mayHaveLongKeys(command: Uint8Array): boolean {
  return command[0] === WIDE_VERSION && ((command[1] ?? 0) & LEVEL_FLAG) !== 0;
}

/**
 * The command has no author yet. Only Redis and etcd had such ranges below level 8, so other
 * commands stay as they are.
 */
export function withShortEnds(command: Uint8Array): Uint8Array {
  const decoded = decodeWideCommand(command);
  const context = { requestId: requestIdOf(command), cutsEnds: true };
  if (decoded?.kind === "run") return encodeRun(decoded.run, context);
  return decoded?.kind === "nested" ? encodeNested(decoded.transaction, context) : command;
}
