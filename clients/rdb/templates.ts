/**
 * Since Redis 8.10, hashes with the same fields may share the names of these: a template. A
 * snapshot lists its templates before its keys, which name them by number. The payload of a DUMP
 * has the names before the values. Values are one listpack, or strings.
 */
import { inListpack } from "./packed.ts";
import type { Part } from "./part.ts";
import { type ByteString, type Decoding, damaged, type Source } from "./source.ts";

type Names = readonly ByteString[];
export type Templates = ReadonlyMap<number, Names>;

const NAME_FORMS = { packed: 0, counted: 1 } as const;
/** About what a name takes in memory besides its bytes. */
const NAME_BYTES = 16;

/** Reads one of the templates that a snapshot lists. */
export function* templateIn(source: Source): Decoding<never, readonly [number, Names]> {
  const number = yield* source.whole(() => source.length());
  return [number, yield* namesIn(source, NAME_FORMS.counted)];
}

function* namesIn(source: Source, form: number): Decoding<never, Names> {
  const names: ByteString[] = [];
  let bytes = 0;
  // All names are held at once, so together they have the limit of one string.
  const add = (name: ByteString): void => {
    bytes = source.allowed(bytes + NAME_BYTES + name.length);
    names.push(name);
  };
  if (form === NAME_FORMS.packed) {
    for (const name of inListpack(yield* source.whole(() => source.string()))) add(name);
  } else if (form === NAME_FORMS.counted) {
    for (let left = yield* source.whole(() => source.length()); left > 0; left -= 1) {
      add(yield* source.whole(() => source.text()));
    }
  }
  return names.length > 0 ? names : damaged();
}

function* ownNames(source: Source): Decoding<never, Names> {
  return yield* namesIn(source, yield* source.whole(() => source.length()));
}

/** The listpack begins with the number of its template, even if the names came with it. */
function* packedFields(source: Source, namesOf: (number: number) => Names): Decoding<Part> {
  const items = inListpack(yield* source.whole(() => source.string()));
  const next = (): ByteString => items.next().value ?? damaged();
  for (const name of namesOf(Number(next()))) yield field(name, next());
  if (items.next().done !== true) damaged();
}

function* plainFields(source: Source, names: Names): Decoding<Part> {
  for (const name of names) yield field(name, yield* source.whole(() => source.text()));
}

function field(name: ByteString, value: ByteString): Part {
  return { part: "element", name, value, score: 0 };
}

export function* packedWithNames(source: Source): Decoding<Part> {
  const names = yield* ownNames(source);
  yield* packedFields(source, () => names);
}

export function* plainWithNames(source: Source): Decoding<Part> {
  yield* plainFields(source, yield* ownNames(source));
}

export function packedOfTemplate(source: Source, templates?: Templates): Decoding<Part> {
  return packedFields(source, (number) => templates?.get(number) ?? damaged());
}

export function* plainOfTemplate(source: Source, templates?: Templates): Decoding<Part> {
  const number = yield* source.whole(() => source.length());
  yield* plainFields(source, templates?.get(number) ?? damaged());
}
