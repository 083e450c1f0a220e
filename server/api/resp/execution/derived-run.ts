/**
 * Executes a run of derived writes. Derived on this node, each needs a read and an entry of its
 * own. As calls they share one entry, but have the limits of scripts, and the leader does not pause
 * within one. So only writes with small sources go as calls.
 */

import type { KvReader } from "../../../kv/index.ts";
import { KIB } from "../../../platform/limits.ts";
import { TextMap } from "../../../platform/text-map.ts";
import { READ_OF_NO_KEYS } from "../../due/shown.ts";
import { type Derived, type LeaderCall, stringOf } from "../action.ts";
import { type CallParts, callLeader } from "../scripts/call-leader.ts";
import type { Reply } from "../wire/reply.ts";
import { type DerivingParts, derive } from "./deriving.ts";
import { readRefusalText } from "./refusals.ts";
import type { Done } from "./runs.ts";
import { finish } from "./steps.ts";

/** Sources of this size take the leader a few milliseconds. */
const SOURCE_BYTES_MAX = 64 * KIB;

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
    const calls = smallCalls(run, store.reader);
    if (calls.length > 1) callLeader(parts, calls, reply, done);
    else deriveFirst();
  });
}

/** Returns the calls of the writes before the first one whose sources may be large. */
function smallCalls(run: readonly Derived[], { withCollections }: KvReader): readonly LeaderCall[] {
  const calls: LeaderCall[] = [];
  // A result is not much larger than its sources, but BITFIELD can give a value any length.
  const written = new TextMap<number>();
  for (const { call, reads, needs, readsLittle } of run) {
    let bytes = 0;
    for (const read of readsLittle === true ? [] : reads) {
      if (!("key" in read)) return calls;
      const key = stringOf(read.key);
      const record = withCollections.get(key, "length");
      bytes += Math.max(
        written.get(key) ?? 0,
        record?.collection?.bytes ?? record?.wholeLength ?? 0,
      );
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
