/**
 * Decodes a stream: listpacks of entries, its state, and its groups. Later versions add fields:
 *
 *     2 (Redis 7.0)   the first and the last deleted id, and counts of added and of read entries
 *     3 (7.2)         when a consumer last got an entry
 *     4 (8.6)         what producers have sent lately, against duplicates; it is not kept here
 *     5 (8.8)         pending entries that were given back, which get a consumer without a name
 *
 * All that could make the store refuse a part is checked here: the order of ids, and the counts.
 */
import { inListpack } from "./packed.ts";
import type { StreamPart } from "./part.ts";
import { type ByteString, bigEndianIn, type Decoding, damaged, type Source } from "./source.ts";

const ID_BYTES = 16;
const TIME_BYTES = 8;
const ENTRY_FLAGS = { deleted: 1, sameFields: 2 } as const;
/** These are held all at once, so together they have the limit of one string. */
const TEXT_BYTES = 32;
const PENDING_BYTES = 64;
const UNKNOWN = 2n ** 64n - 1n;

/** Milliseconds in the upper 64 bits, and a number in the lower ones. */
type Id = bigint;

export function* streamParts(source: Source, version: number): Decoding<StreamPart> {
  let length = 0;
  let oldest = 0n;
  let newest = 0n;
  for (let left = yield* source.whole(() => source.length()); left > 0; left -= 1) {
    const [base, packed] = yield* source.whole(() => [source.string(), source.string()] as const);
    if (base.length !== ID_BYTES) damaged();
    for (const [id, fields] of entriesIn(source, bigEndianIn(base), packed)) {
      if (id <= newest) damaged();
      if (length === 0) oldest = id;
      length = length + 1;
      newest = id;
      yield { part: "entry", id: idText(id), fields };
    }
  }
  const { count, last, deleted, added, groups } = yield* source.whole(() =>
    stateIn(source, version),
  );
  if (count !== length || last < newest) damaged();
  const ids = { lastId: idText(last), deletedId: idText(deleted) };
  yield { part: "state", ...ids, added: Math.max(countOf(added), length) };
  // Before version 2, nobody counted. Redis then knows what a group has read only at both ends.
  const readUpTo = (id: Id): bigint => {
    if (length === 0 || id < oldest) return 0n;
    return id === last ? BigInt(length) : id === oldest ? 1n : UNKNOWN;
  };
  for (let left = groups; left > 0; left -= 1) yield* groupParts(source, version, readUpTo);
  if (version >= 4) yield* passOverProducers(source);
}

/** The first entry of a listpack is no real one. It has the names that others may share. */
function* entriesIn(
  source: Source,
  base: Id,
  packed: Uint8Array,
): Generator<readonly [Id, readonly ByteString[]]> {
  const items = inListpack(packed);
  const text = (): ByteString => items.next().value ?? damaged();
  const integer = (): string => {
    const digits = text();
    return /^-?\d{1,19}$/u.test(digits) ? digits : damaged();
  };
  const texts = (count: number): ByteString[] => {
    source.allowed(count * TEXT_BYTES);
    const found: ByteString[] = [];
    while (found.length < count) found.push(text());
    return found;
  };
  const count = Number(integer()) + Number(integer());
  const names = texts(Number(integer()));
  text();
  for (let left = count; left > 0; left -= 1) {
    const flags = Number(integer());
    const ms = BigInt.asUintN(64, (base >> 64n) + BigInt(integer()));
    const id = (ms << 64n) | BigInt.asUintN(64, base + BigInt(integer()));
    const isSame = (flags & ENTRY_FLAGS.sameFields) !== 0;
    const fields = isSame ? names.flatMap((name) => [name, text()]) : texts(2 * Number(integer()));
    // The number of its items, for reading backwards.
    text();
    if (fields.length === 0) damaged();
    if ((flags & ENTRY_FLAGS.deleted) === 0) yield [id, fields];
  }
  if (items.next().done !== true) damaged();
}

function stateIn(source: Source, version: number) {
  const count = source.length();
  const last = idIn(source);
  const [, deleted = 0n] = version >= 2 ? [idIn(source), idIn(source)] : [];
  const added = version >= 2 ? source.length() : count;
  return { count, last, deleted, added, groups: source.length() };
}

/** The group lists its pending entries, and each consumer then names those that it has. */
function* groupParts(
  source: Source,
  version: number,
  readUpTo: (id: Id) => bigint,
): Decoding<StreamPart> {
  const { group, last, counted, count } = yield* source.whole(() => ({
    group: source.text(),
    last: idIn(source),
    counted: version >= 2 ? source.bigLength() : undefined,
    count: source.length(),
  }));
  const read = counted ?? readUpTo(last);
  yield {
    part: "group",
    name: group,
    lastId: idText(last),
    read: read === UNKNOWN ? undefined : countOf(read),
  };
  const rawId = (): string => idText(bigEndianIn(source.take(ID_BYTES)));
  source.allowed(count * PENDING_BYTES);
  const pending = new Map<
    string,
    { readonly deliveredAtMs: number; readonly deliveries: number }
  >();
  for (let left = count; left > 0; left -= 1) {
    const { id, ...delivery } = yield* source.whole(() => ({
      id: rawId(),
      deliveredAtMs: Number(source.integer(TIME_BYTES)),
      deliveries: countOf(source.length()),
    }));
    pending.set(id, delivery);
  }
  function* ownedBy(consumer: ByteString, isReal: boolean): Decoding<StreamPart> {
    const owned = yield* source.whole(() => source.length());
    if (isReal || owned > 0) yield { part: "consumer", group, name: consumer };
    for (let left = owned; left > 0; left -= 1) {
      const id = yield* source.whole(rawId);
      yield { part: "pending", group, consumer, id, ...(pending.get(id) ?? damaged()) };
      pending.delete(id);
    }
  }
  for (let left = yield* source.whole(() => source.length()); left > 0; left -= 1) {
    const timeBytes = version >= 3 ? 2 * TIME_BYTES : TIME_BYTES;
    const [name] = yield* source.whole(() => [source.text(), source.take(timeBytes)] as const);
    yield* ownedBy(name, true);
  }
  if (version >= 5) yield* ownedBy("", false);
  if (pending.size > 0) damaged();
}

function* passOverProducers(source: Source): Decoding<never> {
  // How long and how many are remembered comes first, and two counters last.
  const length = (): number => source.length();
  const [, , producers] = yield* source.whole(() => [length(), length(), length()] as const);
  for (let left = producers; left > 0; left -= 1) {
    const [, count] = yield* source.whole(() => [source.string(), length()] as const);
    for (let at = 0; at < count; at += 1)
      yield* source.whole(() => [source.string(), idIn(source)]);
  }
  yield* source.whole(() => [length(), length()]);
}

/** Clients choose these counts, and the store keeps none that is higher. */
function countOf(count: number | bigint): number {
  return Math.min(Number(count), 2 ** 48 - 2);
}

function idIn(source: Source): Id {
  return (source.bigLength() << 64n) | source.bigLength();
}

function idText(id: Id): string {
  return `${id >> 64n}-${BigInt.asUintN(64, id)}`;
}
