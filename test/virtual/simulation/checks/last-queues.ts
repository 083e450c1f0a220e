/** At the end of a run: checks what became of the items of all queues and streams. */

import { inRanges } from "../../../../server/api/resp/execution/ranges-of-texts.ts";
import { rangeOf } from "../../../../server/kv/1-store/bytes/byte-range.ts";
import type { Operation } from "../../../../server/kv/2-commands/command/operation.ts";
import {
  groupIn,
  type KvReader,
  type KvResult,
  unpackFields,
} from "../../../../server/kv/index.ts";
import { textOfId } from "../specification/streams.ts";
import type { Histories } from "../workload/collection-wishes.ts";
import { REDIS_JOBS, REDIS_QUEUE } from "../workload/redis-worker.ts";
import { WORKERS } from "../workload/stream-wishes.ts";
import { promised, require } from "./violation.ts";

type Reader = Pick<KvReader, "evaluate">;
type Items = Extract<KvResult, { readonly kind: "elements" }>["items"];

const ALL = { by: "rank", first: 0, last: -1, reverse: false } as const;
const ANY_ID = { first: textOfId(0n), last: textOfId(2n ** 128n - 1n), reverse: false } as const;

/** What was popped was pushed, once, in order, and the rest is still there. */
export function requireWholeQueues({ queues }: Histories, reader: Reader): void {
  for (const key of queues.queues) {
    const operation = { kind: "elements", of: "list", key, pick: ALL, shows: "all" } as const;
    const rest = read(reader, operation).map((item) => item?.value ?? "");
    const fault = queues.faultOf(key, rest, key === REDIS_QUEUE);
    promised("lost-write", fault === undefined, () => `${fault}`);
  }
}

/** What was delivered was added, to one consumer, and what nobody acknowledged is still there. */
export function requireWholeGroups({ groups }: Histories, reader: Reader): void {
  for (const key of groups.streams) {
    const operation = { kind: "elements", of: "stream", key, pick: ALL, shows: "all" } as const;
    const entries = read(reader, operation).flatMap((one) => one ?? []);
    const [group] = read(reader, ofGroup(key, { part: "group", group: WORKERS }));
    const last = group === undefined ? "" : groupIn(rangeOf(group.value)).last;
    const waiting = entries.filter(({ name }) => name > last);
    const part = { part: "pending", group: WORKERS, consumer: undefined, ...ANY_ID } as const;
    const most = { limit: 0xffff_ffff, until: Number.MAX_SAFE_INTEGER };
    const pending = read(reader, ofGroup(key, { ...part, ...most }));
    const fault = groups.faultOf(key, {
      waiting: waiting.map(({ name, value }) => ({ id: name, item: itemIn(key, value) })),
      pending: pending.flatMap((one) => one?.name ?? []),
    });
    promised("lost-write", fault === undefined, () => `${fault}`);
  }
}

/** Redis clients add entries with one field. */
function itemIn(key: string, value: string): string {
  return key === REDIS_JOBS ? (unpackFields(value)[1] ?? "") : value;
}

type Part = Extract<Operation<string>, { readonly kind: "read-stream" }>["part"];

function ofGroup(key: string, part: Part): Operation<string> {
  return { kind: "read-stream", key, part };
}

function read(reader: Reader, operation: Operation<string>): Items {
  const done = reader.evaluate({ compares: [], whenMet: [inRanges(operation)], otherwise: [] });
  const results = done.kind === "transaction" && done.results !== "omitted" ? done.results : [];
  const found = results[0];
  require(found?.kind === "elements" && !found.isMore, () => `${operation.kind} fails at the end`);
  return found.items;
}
