/** Converts intents to production commands and back, and answers to the types of the history. */
import { type SeededRandom, unreachable } from "../../../../raft/index.ts";
import { textOf } from "../../../../server/kv/1-store/bytes/byte-range.ts";
import type { Command } from "../../../../server/kv/2-commands/command/command-decoder.ts";
import { contentOf } from "../../../../server/kv/2-commands/command/envelope.ts";
import {
  encodeCompactBefore,
  encodeCoordination,
  encodeLease,
  encodeNested,
  encodeOperation,
  encodeRun,
  encodeSettle,
  encodeSystemWrite,
  encodeTransaction,
} from "../../../../server/kv/2-commands/command/wide-command.ts";
import {
  encodeCloseSession,
  encodeDelete,
  encodeOpenSession,
  encodePut,
  type KvRecord,
  type KvResult,
  SESSION_RANDOM_BYTES,
} from "../../../../server/kv/index.ts";
import type { ObservedRecord, Output } from "../../../judges/linearizability/index.ts";
import { require, Violation } from "../checks/violation.ts";
import { pick } from "../environment/chance.ts";
import type { Intent } from "./operation.ts";
import { BANK } from "./store-wishes.ts";
import { guardOf, nestedOf, operationOf, runOf, transactionOf } from "./wording.ts";

const WIDE_HEADER_BYTES = 3;
const REQUEST_ID_BYTES = 8;

export function encode(intent: Intent, requestId: number, random: SeededRandom): Uint8Array {
  switch (intent.kind) {
    case "put": {
      const { key, type = "text", condition, wantPrevious, stamp: session } = intent;
      const value = Buffer.from(intent.value, "latin1");
      return encodePut({ key, value, type, condition, wantPrevious, requestId, session });
    }
    case "delete": {
      const { key, condition, wantPrevious, stamp: session } = intent;
      return encodeDelete({ key, condition, wantPrevious, requestId, session });
    }
    case "operation": {
      const { stamp: session, lock, requestKey } = intent;
      return encodeOperation(intent.operation, { requestId, session, lock, requestKey });
    }
    case "transaction": {
      const { stamp: session, lock, requestKey } = intent;
      return encodeTransaction(intent.transaction, { requestId, session, lock, requestKey });
    }
    case "compact-before":
      return encodeCompactBefore(intent.revision, { requestId });
    case "lease":
      return encodeLease(intent.request, { requestId });
    case "nested":
      return encodeNested(intent.transaction, { requestId });
    case "run":
      return encodeRun(intent.run, { requestId, requestKey: intent.requestKey });
    case "settle":
      return encodeSettle(intent.requestKey, { requestId });
    case "coordination":
      return encodeCoordination(intent.request, { requestId });
    case "system":
      return encodeSystemWrite(intent.write, { requestId });
    case "open-session": {
      const bits = Buffer.alloc(SESSION_RANDOM_BYTES);
      for (let at = 0; at < bits.length; at += 1) bits[at] = random.below(256);
      return encodeOpenSession({ random: bits, requestId });
    }
    case "close-session":
      return encodeCloseSession({ id: intent.session, requestId });
  }
}

/** Adds a request id to a run that has none, and keeps its envelope and its other flags. */
export function withRequestId(command: Uint8Array, requestId: number): Uint8Array {
  const named = encodeRun([], { requestId });
  const head = named.subarray(0, WIDE_HEADER_BYTES + REQUEST_ID_BYTES);
  const content = contentOf(command);
  const flags = content.subarray(0, WIDE_HEADER_BYTES);
  return Buffer.concat([
    command.subarray(0, command.length - content.length),
    head.map((byte, at) => byte | (flags[at] ?? 0)),
    content.subarray(WIDE_HEADER_BYTES),
  ]);
}

/** Returns the intent of a command from the production encoder. */
export function intentOf(command: Command): Intent {
  switch (command.kind) {
    case "put": {
      const { kind, condition, wantPrevious, session: stamp } = command;
      const key = textOf(command.key);
      return { kind, key, value: textOf(command.value), condition, wantPrevious, stamp };
    }
    case "delete": {
      const { kind, condition, wantPrevious, session: stamp } = command;
      return { kind, key: textOf(command.key), condition, wantPrevious, stamp };
    }
    case "open-session":
      return { kind: "open-session" };
    case "close-session":
      return { kind: "close-session", session: command.id };
    case "operation": {
      const { kind, operation, session: stamp, lock, requestKey } = command;
      return { kind, operation: operationOf(operation), stamp, lock: guardOf(lock), requestKey };
    }
    case "transaction": {
      const { kind, transaction, session: stamp, lock, requestKey } = command;
      return {
        kind,
        transaction: transactionOf(transaction),
        stamp,
        lock: guardOf(lock),
        requestKey,
      };
    }
    case "coordination":
      return { kind: command.kind, request: command.request };
    case "system":
      return { kind: command.kind, write: command.write };
    case "settle":
      require(command.requestKey !== undefined, () => "a key is settled");
      return { kind: command.kind, requestKey: command.requestKey };
    case "compact-before":
      return { kind: command.kind, revision: command.revision };
    case "lease":
      return { kind: command.kind, request: command.request };
    case "nested":
      return { kind: command.kind, transaction: nestedOf(command.transaction) };
    case "run":
      return { kind: command.kind, run: runOf(command.run), requestKey: command.requestKey };
    case "compact":
    case "drop-values":
    case "expire":
    case "evict":
    case "part":
    case "malformed":
      throw new Violation(`a ${command.kind} command is submitted`);
    default:
      return unreachable(command);
  }
}

/**
 * Chooses the prefix of a list: everything, all ordinary keys, one of them, the last words, or all
 * accounts.
 */
export function drawPrefix(random: SeededRandom): string {
  return pick(random, ["", "key ", "key 1", "last ", BANK]);
}

/** Returns undefined if the answer says that nothing was done. */
export function outputOf(result: KvResult): Output | undefined {
  switch (result.kind) {
    case "put": {
      const { kind, revision, createRevision, version } = result;
      return { kind, revision, createRevision, version };
    }
    case "deleted": {
      const { kind, deleted, revision } = result;
      return { kind, deleted, revision };
    }
    case "condition-failed": {
      const { kind, revision, current } = result;
      return { kind, revision, ...(current === "omitted" ? {} : { current: observed(current) }) };
    }
    default:
      return undefined;
  }
}

export function observed(record: KvRecord | undefined): ObservedRecord | null {
  if (record === undefined) return null;
  const { value, revision, createRevision, version } = record;
  return { value: value.toString(), revision, createRevision, version };
}
