/**
 * Executes a run of derived writes. Derived on this node, each needs a read and an entry of its
 * own. As calls they share one entry, but have the limits of scripts, and the leader does not pause
 * within one. So only writes that read little go as calls.
 */

import { ITEM_BYTES, type KvReader, type ReadResult, type Refused } from "../../../kv/index.ts";
import { KIB } from "../../../platform/limits.ts";
import { TextMap } from "../../../platform/text-map.ts";
import { READ_OF_NO_KEYS } from "../../due/shown.ts";
import { type Derived, type LeaderCall, stringOf } from "../action.ts";
import type { RespLimits } from "../limits.ts";
import { type CallParts, callLeader } from "../scripts/call-leader.ts";
import type { Reply } from "../wire/reply.ts";
import { type Asking, bytesOf, type DerivingParts, derive, nextOf } from "./deriving.ts";
import { evaluate } from "./found.ts";
import { readRefusalText } from "./refusals.ts";
import type { Done } from "./runs.ts";
import { finish } from "./steps.ts";

/** Sources of this size take the leader a few milliseconds. */
const SOURCE_BYTES_MAX = 64 * KIB;
/** How much the trials of one run may read, since they do not pause. */
const TRIED_BYTES_MAX = 16 * SOURCE_BYTES_MAX;
const TOO_MUCH: Refused = { kind: "refused", reason: "too-large", at: 0 };

/** Answers at least the first write. */
export function deriveRun(
  parts: DerivingParts & CallParts,
  run: readonly Derived[],
  reply: Reply,
  done: Done,
): void {
  const [first] = run;
  if (first === undefined) throw new Error("a run has a command");
  const deriveFirst = (): void =>
    derive(parts, first, reply, (answer) => {
      if (answer !== undefined) {
        finish(answer(reply));
        done(1);
      } else if (first.call !== undefined) callLeader(parts, [first.call], reply, done);
    });
  if (run.length === 1) {
    deriveFirst();
    return;
  }
  const { store } = parts;
  // The sizes must include the connection's earlier writes, which a follower may not have applied.
  store.read(READ_OF_NO_KEYS, (outcome) => {
    if (outcome.kind === "refused") {
      const text = readRefusalText(outcome.reason, store);
      for (const _action of run) reply.error(text);
      done(run.length);
      return;
    }
    const calls = smallCalls(run, store.reader, parts.limits);
    if (calls.length > 1) callLeader(parts, calls, reply, done);
    else deriveFirst();
  });
}

/** Returns the calls of the writes before the first one that may read much. */
function smallCalls(
  run: readonly Derived[],
  reader: KvReader,
  limits: RespLimits,
): readonly LeaderCall[] {
  const calls: LeaderCall[] = [];
  // A result is not much larger than what was read, but BITFIELD can give a value any length.
  const written = new TextMap<number>();
  let triedBytes = 0;
  for (const action of run) {
    const { call, reads, needs, readsLittle } = action;
    let bytes = 0;
    let writtenBytes = 0;
    for (const read of readsLittle === true ? [] : reads) {
      if (!("key" in read)) return calls;
      const key = stringOf(read.key);
      const record = reader.withCollections.get(key, "length");
      const ofRun = written.get(key) ?? 0;
      bytes += Math.max(ofRun, record?.collection?.bytes ?? record?.wholeLength ?? 0);
      writtenBytes += ofRun;
    }
    if (bytes > SOURCE_BYTES_MAX && triedBytes < TRIED_BYTES_MAX) {
      // The trial does not see the earlier writes of the run.
      bytes = writtenBytes + bytesReadBy(action, reader, limits);
      triedBytes += bytes;
    }
    if (call === undefined || bytes > SOURCE_BYTES_MAX) return calls;
    calls.push(call);
    for (const need of needs) {
      if (typeof need === "string" || !("key" in need)) continue;
      const most = readsLittle === true ? Number.POSITIVE_INFINITY : bytes;
      written.set(need.key, Math.max(most, written.get(need.key) ?? 0));
    }
  }
  return calls;
}

/**
 * Derives a write on trial, since it may need little of a large source, as a short range does, or
 * an intersection with a small set. Returns infinity as soon as it reads much, or is refused.
 */
function bytesReadBy(action: Derived, reader: KvReader, limits: RespLimits): number {
  const pausable = reader.withCollections.pausable(limits);
  let bytes = 0;
  const ask: Asking = (operations) => {
    const found = finish(evaluate(pausable, operations));
    if ("kind" in found) bytes = Number.POSITIVE_INFINITY;
    else for (const result of found) bytes += wholeBytesOf(result);
    return bytes > SOURCE_BYTES_MAX ? TOO_MUCH : found;
  };
  finish(nextOf(action, ask, pausable.revision, SOURCE_BYTES_MAX));
  return bytes;
}

/** A name without an element counts, too. A result with further pages is infinite. */
function wholeBytesOf(result: ReadResult): number {
  if (result.kind !== "elements") return bytesOf(result);
  if (result.rest !== undefined) return Number.POSITIVE_INFINITY;
  return bytesOf(result) + result.items.length * ITEM_BYTES;
}
