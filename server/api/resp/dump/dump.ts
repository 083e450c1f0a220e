/**
 * DUMP: the value of a key at one moment, as a payload that RESTORE of any Redis 7 takes. A hash
 * with deadlines needs Redis 7.4.
 */
import {
  type ByteString,
  type CollectionKind,
  consumerIn,
  DELIVERY_BYTES,
  deliveryIn,
  type ElementOf,
  groupIn,
  idBehind,
  type Operation,
  type ReadResult,
  rangeOf,
  type Steps,
  type StreamPart,
  shownDeadlineOf,
  streamStateAt,
  unpackFields,
} from "../../../kv/index.ts";
import type { Action, Derivation, ReadMore } from "../action.ts";
import type { Session } from "../connection/session.ts";
import { collect, type Items, pagesIn, sizeOf } from "../execution/steps.ts";
import { LAST_ID, ZERO_ID } from "../streams/ids.ts";
import {
  double,
  hasNewSize,
  length,
  listpack,
  littleEndian,
  NEW_SIZES_VERSION,
  type PlainType,
  payloadOf,
  string,
} from "./payload.ts";

type Element = ElementOf<ByteString>;

const ALL = { by: "rank", first: 0, last: -1, reverse: false } as const;
const NONE: Items = { items: [] };
/** As in Redis, which reads a whole listpack to find one entry. */
const ENTRIES_PER_LISTPACK = 100;
const PENDING_PER_READ = 1_000;
const TIME_BYTES = 8;
const HAS_LANES =
  "ERR the key is a queue with job groups, limits or a pause, which DUMP cannot carry; " +
  "use COPY, or raft-kv export";

const FORMS: Readonly<Record<Exclude<CollectionKind, "stream">, (element: Element) => ByteString>> =
  {
    hash: ({ name, value }) => string(name) + string(value),
    list: ({ value }) => string(value),
    set: ({ name }) => string(name),
    "sorted-set": ({ name, score }) => string(name) + double(score),
  };

export function dump([key = ""]: readonly ByteString[], { node }: Session): Action {
  return {
    kind: "derived",
    needs: [],
    reads: [{ kind: "describe", key }],
    then: ([described], _revision, readMore) => dumping(key, described, node, readMore),
  };
}

function* dumping(
  key: ByteString,
  described: ReadResult | undefined,
  node: Session["node"],
  readMore: ReadMore,
): Steps<Derivation> {
  const record = described?.kind === "described" ? described.record : undefined;
  if (record === undefined) return (reply) => reply.none();
  const kind = record.collection?.kind ?? "string";
  if (kind === "stream" && (yield* hasLanes(key, readMore)))
    return (reply) => reply.error(HAS_LANES);
  const { wallTimeMs, clusterTime } = node.clocks;
  const value = new ValueWriter(key, readMore, Math.round(wallTimeMs - clusterTime));
  let type: PlainType = kind;
  if (kind === "string") yield* value.string();
  else if (kind === "hash") type = yield* value.hash(node.clockOffset.between(node.clocks));
  else yield* kind === "stream" ? value.stream() : value.elements(kind);
  const payload = yield* payloadOf(type, value.chunks, value.versionMin);
  return (reply) => reply.bulk(payload);
}

/** The format of Redis has no place for the limits of a queue. */
function* hasLanes(key: ByteString, readMore: ReadMore): Steps<boolean> {
  const found = yield* readMore({ kind: "read-stream", key, part: { part: "state" } });
  const state = found?.kind === "elements" ? found.items[0] : undefined;
  return state !== undefined && streamStateAt(rangeOf(state.value).bytes, 0).hasLanes;
}

/** If a read finds nothing, the command has read too much, and its reply is an error. */
class ValueWriter {
  readonly chunks: ByteString[] = [];
  versionMin = 0;
  readonly #key: ByteString;
  readonly #readMore: ReadMore;
  /** Converts cluster time to wall-clock time. */
  readonly #aheadMs: number;

  constructor(key: ByteString, readMore: ReadMore, aheadMs: number) {
    this.#key = key;
    this.#readMore = readMore;
    this.#aheadMs = aheadMs;
  }

  *string(): Steps {
    const found = yield* this.#readMore({ kind: "get", key: this.#key });
    const record = found?.kind === "record" ? found.record : undefined;
    if (typeof record === "object") yield this.#add(string(record.value.toString()));
  }

  *elements(of: keyof typeof FORMS): Steps {
    const found = yield* this.#all(of);
    this.#add(length(sizeOf(found)));
    for (const page of pagesIn(found)) yield this.#add(present(page).map(FORMS[of]).join(""));
  }

  /**
   * Only the fields show whether there are deadlines, and the earliest comes before them all. So a
   * hash that has any takes two passes. `offsetMs` is the one that HPEXPIRETIME adds.
   */
  *hash(offsetMs: number): Steps<PlainType> {
    const found = yield* this.#all("hash");
    let earliest = Infinity;
    this.#add(length(sizeOf(found)));
    for (const page of pagesIn(found)) {
      const fields = present(page);
      for (const field of fields) earliest = Math.min(earliest, shownDeadlineOf(field) ?? Infinity);
      yield earliest === Infinity ? this.#add(fields.map(FORMS.hash).join("")) : 0;
    }
    if (earliest === Infinity) return "hash";
    this.chunks.length = 0;
    this.#add(littleEndian(earliest + offsetMs, TIME_BYTES) + length(sizeOf(found)));
    const timed = (field: Element): ByteString => {
      const deadline = shownDeadlineOf(field);
      return length(deadline === undefined ? 0 : deadline - earliest + 1) + FORMS.hash(field);
    };
    // Further pages can be taken only once.
    const again = found.rest === undefined ? found : yield* this.#all("hash");
    for (const page of pagesIn(again)) yield this.#add(present(page).map(timed).join(""));
    return "expiring-hash";
  }

  *stream(): Steps {
    const found = yield* this.#all("stream");
    this.#add("");
    for (const page of pagesIn(found)) {
      const entries = present(page);
      for (let at = 0; at < entries.length; at += ENTRIES_PER_LISTPACK) {
        yield this.#add(this.#listpackOf(entries.slice(at, at + ENTRIES_PER_LISTPACK)));
      }
    }
    this.chunks[0] = length(this.chunks.length - 1);
    const [state] = yield* this.#part({ part: "state" });
    if (state === undefined) return;
    const { last, deleted, added } = streamStateAt(rangeOf(state.value).bytes, 0);
    const ids = [last, found.items[0]?.name ?? ZERO_ID, deleted].map(idOf).join("");
    const groups = yield* this.#part({ part: "groups" });
    this.#add(length(sizeOf(found)) + ids + length(added) + length(groups.length));
    for (const group of groups) yield* this.#group(group);
  }

  #listpackOf(entries: readonly Element[]): ByteString {
    const { base, items } = itemsOf(entries);
    const isNew = items.some((item) => typeof item === "string" && hasNewSize(item));
    if (isNew) this.versionMin = NEW_SIZES_VERSION;
    return string(base) + string(listpack(items));
  }

  *#group({ name: group, value }: Element): Steps {
    const { last, read = -1, pending } = groupIn(rangeOf(value));
    this.#add(string(group) + idOf(last) + length(read) + length(pending));
    const owned = new Map<number, ByteString>();
    for (let first: ByteString | undefined = ZERO_ID; first !== undefined; ) {
      const range = { first, last: LAST_ID, reverse: false, until: Number.MAX_SAFE_INTEGER };
      const page: readonly Element[] = yield* this.#part({
        part: "pending",
        group,
        consumer: undefined,
        limit: PENDING_PER_READ,
        ...range,
      });
      const deliveries = page.map(({ name: id, value }) => {
        const { consumer, time, count } = deliveryIn(rangeOf(value.slice(0, DELIVERY_BYTES)));
        owned.set(consumer, (owned.get(consumer) ?? "") + id);
        return id + this.#time(time) + length(count);
      });
      yield this.#add(deliveries.join(""));
      const end = page[PENDING_PER_READ - 1];
      first = end && idBehind(end.name);
    }
    const consumers = yield* this.#part({ part: "consumers", group });
    const texts = consumers.map(({ name, value }) => {
      const { number, seen, pending: count } = consumerIn(rangeOf(value));
      return string(name) + this.#time(seen) + length(count) + (owned.get(number) ?? "");
    });
    yield this.#add(length(consumers.length) + texts.join(""));
  }

  #time(clusterTime: number): ByteString {
    return littleEndian(Math.max(0, clusterTime + this.#aheadMs), TIME_BYTES);
  }

  /** Returns how many bytes are kept. */
  #add(chunk: ByteString): number {
    this.chunks.push(chunk);
    return chunk.length;
  }

  #all(of: CollectionKind): Steps<Items> {
    return this.#read({ kind: "elements", key: this.#key, of, pick: ALL, shows: "all" });
  }

  *#read(operation: Operation<ByteString>): Steps<Items> {
    const found = yield* this.#readMore(operation);
    return found?.kind === "elements" ? found : NONE;
  }

  *#part(part: StreamPart<ByteString>): Steps<readonly Element[]> {
    return yield* collect(yield* this.#read({ kind: "read-stream", key: this.#key, part }));
  }
}

function present(page: Items["items"]): readonly Element[] {
  return page.filter((item) => item !== undefined);
}

function halvesOf(id: ByteString): readonly [ms: bigint, sequence: bigint] {
  const bytes = Buffer.from(id, "latin1");
  return [bytes.readBigUInt64BE(0), bytes.readBigUInt64BE(8)];
}

function idOf(id: ByteString): ByteString {
  return halvesOf(id).map(length).join("");
}

/** The id of the first entry, and the items of entries that count from it and share no names. */
function itemsOf(entries: readonly Element[]) {
  const base = entries[0]?.name ?? ZERO_ID;
  const [baseMs, baseSequence] = halvesOf(base);
  const items = entries.flatMap(({ name, value }) => {
    const [ms, sequence] = halvesOf(name);
    const texts = unpackFields(value);
    const head = [0n, ms - baseMs, sequence - baseSequence, BigInt(texts.length / 2)];
    return [...head, ...texts, BigInt(head.length + texts.length)];
  });
  return { base, items: [BigInt(entries.length), 0n, 0n, 0n, ...items] };
}
