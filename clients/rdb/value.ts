/**
 * Decodes the values of Redis 2.6 to 8.10 and of Valkey, by the number of their type. The size of a
 * value is not written before it, so even one that cannot be stored must be read to its end.
 */

import { latin1Of } from "../encoding/bytes.ts";
import {
  packedWithEarliest,
  packedWithTimes,
  plainOfValkey,
  plainWithEarliest,
  plainWithTimes,
} from "./expiring-fields.ts";
import { inIntset, inListpack, inZiplist, type Unpack } from "./packed.ts";
import type { ElementPart, Part, ValueKind } from "./part.ts";
import { type ByteString, type Decoding, damaged, type Source } from "./source.ts";
import { streamParts } from "./stream.ts";
import {
  packedOfTemplate,
  packedWithNames,
  plainOfTemplate,
  plainWithNames,
  type Templates,
} from "./templates.ts";

/** Only a snapshot has templates. */
type Decode<Item = Part> = (source: Source, templates?: Templates) => Decoding<Item>;

export interface Encoding {
  /** Undefined if the only part says that the value is unsupported. */
  readonly kind: ValueKind | undefined;
  readonly parts: Decode;
}

/** The types that need no packing but for streams. Redis 7.0 reads all but the last. */
export const PLAIN_TYPES = {
  string: 0,
  list: 1,
  set: 2,
  "sorted-set": 5,
  hash: 4,
  stream: 19,
  "expiring-hash": 24,
} as const;

/** From this version on, the format is Valkey's, whose types above 21 are not those of Redis. */
const VALKEY_VERSION = 80;
const VALKEY_TYPES_FROM = 22;
/** An item that is too large for a listpack stands alone in a list. */
const ALONE = 1;
const PACKED = 2;

/** Returns undefined for a type that a later release has added. */
export function encodingOf(type: number, version: number): Encoding | undefined {
  const isOfValkey = version >= VALKEY_VERSION && type >= VALKEY_TYPES_FROM;
  return (isOfValkey ? OF_VALKEY : ENCODINGS)[type];
}

function element(name: ByteString, value: ByteString = "", score = 0): ElementPart {
  return Number.isNaN(score) ? damaged() : { part: "element", name, value, score };
}

/** Makes an element of the next strings. */
type Form = (next: () => ByteString) => Part;

const item: Form = (next) => element("", next());
const member: Form = (next) => element(next());
const field: Form = (next) => element(next(), next());
const scored: Form = (next) => element(next(), "", scoreOf(next()));

function scoreOf(text: ByteString): number {
  return text === "" ? damaged() : Number(text.replace(/^([+-]?)inf$/u, "$1Infinity"));
}

/** A count, and as many reads, each of which gives any number of items. */
function counted<Item>(read: (source: Source) => Iterable<Item>): Decode<Item> {
  return function* (source) {
    const readOne = (): Iterable<Item> => read(source);
    for (let left = yield* source.whole(() => source.length()); left > 0; left -= 1) {
      yield* yield* source.whole(readOne);
    }
  };
}

function plain(form: Form): Decode {
  return counted((source) => [form(() => source.text())]);
}

function* elementsIn(texts: ReturnType<Unpack>, form: Form): Generator<Part> {
  let ahead = texts.next().value;
  const next = (): ByteString => {
    const text = ahead ?? damaged();
    ahead = texts.next().value;
    return text;
  };
  while (ahead !== undefined) yield form(next);
}

function packed(unpack: Unpack, form: Form): Decode {
  return function* (source) {
    yield* elementsIn(unpack(yield* source.whole(() => source.string())), form);
  };
}

const string: Decode = function* (source) {
  yield { part: "string", value: yield* source.whole(() => source.string()) };
};

const scoresAsText = counted((source) => {
  const name = source.text();
  const length = source.byte();
  // The three highest lengths stand for scores without digits.
  const special = [Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY][length - 253];
  return [element(name, "", special ?? scoreOf(latin1Of(source.take(length))))];
});

const scores = counted((source) => {
  const name = source.text();
  const { buffer, byteOffset } = source.take(8);
  return [element(name, "", new DataView(buffer, byteOffset).getFloat64(0, true))];
});

const listOfZiplists = counted((source) => elementsIn(inZiplist(source.string()), item));

const listOfListpacks = counted((source) => {
  const container = source.length();
  if (container === PACKED) return elementsIn(inListpack(source.string()), item);
  return container === ALONE ? [item(() => source.text())] : damaged();
});

function stream(version: number): Encoding {
  return { kind: "stream", parts: (source) => streamParts(source, version) };
}

// ---- What cannot be stored ---------------------------------------------------------------------

function unsupported(what: string, passOver: Decode<never>): Encoding {
  function* parts(source: Source): Decoding<Part> {
    yield { part: "unsupported", what };
    yield* passOver(source);
  }
  return { kind: undefined, parts };
}

function* passOverString(source: Source): Decoding<never> {
  yield* source.whole(() => source.string());
}

/** Passes over the id of a module and its data, whose fields name their own types. */
export function* passOverModule(source: Source): Decoding<never> {
  yield* source.whole(() => source.length());
  yield* passOverModuleFields(source);
}

export function* passOverModuleFields(source: Source): Decoding<never> {
  const fields = [
    () => source.length(),
    () => source.length(),
    () => source.take(4),
    () => source.take(8),
    () => source.string(),
  ];
  const passField = (): boolean => {
    const type = source.length();
    if (type > 0) (fields[type - 1] ?? damaged)();
    return type > 0;
  };
  while (yield* source.whole(passField));
}

/** A count, a position that may be missing, and items with their index and type. */
function* passOverArray(source: Source): Decoding<never> {
  const [count] = yield* source.whole(
    () => [source.length(), source.length() === 1 && source.length()] as const,
  );
  const passItem = (): unknown => {
    // The index of the item.
    source.length();
    const type = source.length();
    return type === 1 || type === 2 ? source.take(8) : source.string();
  };
  for (let left = count; left > 0; left -= 1) yield* source.whole(passItem);
}

const ENCODINGS: Readonly<Record<number, Encoding>> = {
  0: { kind: "string", parts: string },
  1: { kind: "list", parts: plain(item) },
  2: { kind: "set", parts: plain(member) },
  3: { kind: "sorted-set", parts: scoresAsText },
  4: { kind: "hash", parts: plain(field) },
  5: { kind: "sorted-set", parts: scores },
  7: unsupported("a value of a module", passOverModule),
  9: unsupported("a hash of Redis 2.4", passOverString),
  10: { kind: "list", parts: packed(inZiplist, item) },
  11: { kind: "set", parts: packed(inIntset, member) },
  12: { kind: "sorted-set", parts: packed(inZiplist, scored) },
  13: { kind: "hash", parts: packed(inZiplist, field) },
  14: { kind: "list", parts: listOfZiplists },
  15: stream(1),
  16: { kind: "hash", parts: packed(inListpack, field) },
  17: { kind: "sorted-set", parts: packed(inListpack, scored) },
  18: { kind: "list", parts: listOfListpacks },
  19: stream(2),
  20: { kind: "set", parts: packed(inListpack, member) },
  21: stream(3),
  22: { kind: "hash", parts: plainWithTimes },
  23: { kind: "hash", parts: packedWithTimes },
  24: { kind: "hash", parts: plainWithEarliest },
  25: { kind: "hash", parts: packedWithEarliest },
  26: stream(4),
  27: stream(5),
  28: unsupported("an array", passOverArray),
  29: { kind: "hash", parts: packedWithNames },
  30: { kind: "hash", parts: packedOfTemplate },
  31: { kind: "hash", parts: plainWithNames },
  32: { kind: "hash", parts: plainOfTemplate },
};

const OF_VALKEY: Readonly<Record<number, Encoding>> = {
  22: { kind: "hash", parts: plainOfValkey },
};
