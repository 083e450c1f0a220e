/** The keys that are watched, and the search for all watchers of a changed key. */

import { type ByteString, prefixEnd } from "../../kv/index.ts";
import { TextMap } from "../../platform/text-map.ts";

export interface Span {
  /** Inclusive. */
  readonly start: ByteString;
  /** Exclusive; undefined for "to the last key". */
  readonly end: ByteString | undefined;
}

export interface Interest {
  readonly keys: readonly ByteString[];
  readonly prefixes: readonly ByteString[];
  readonly spans: readonly Span[];
}

export function isOfInterest({ keys, prefixes, spans }: Interest, key: ByteString): boolean {
  return (
    keys.includes(key) ||
    prefixes.some((prefix) => key.startsWith(prefix)) ||
    spans.some((span) => isWithin(span, key))
  );
}

function isWithin({ start, end }: Span, key: ByteString): boolean {
  return key >= start && (end === undefined || key < end);
}

/** Returns all watched keys as sorted spans without overlaps, so that each key occurs once. */
export function spansOf({ keys, prefixes, spans }: Interest): readonly Span[] {
  const all = [
    ...keys.map((key) => ({ start: key, end: `${key}\0` })),
    ...prefixes.map((prefix) => ({ start: prefix, end: prefixEnd(prefix) })),
    ...spans,
  ].toSorted((a, b) => (a.start < b.start ? -1 : 1));
  const merged: Span[] = [];
  for (const span of all) {
    const last = merged.at(-1);
    if (last === undefined || (last.end !== undefined && last.end < span.start)) merged.push(span);
    else merged[merged.length - 1] = { start: last.start, end: laterOf(last.end, span.end) };
  }
  return merged;
}

function laterOf(a: ByteString | undefined, b: ByteString | undefined): ByteString | undefined {
  if (a === undefined || b === undefined) return undefined;
  return a > b ? a : b;
}

/**
 * Searches by the key itself and by each used length of a prefix. Only ranges are compared one by
 * one. The watchers of a key are a set, because thousands leave at once when a connection ends.
 */
export class InterestIndex<Watching> {
  readonly #byKey = new TextMap<Set<Watching>>();
  readonly #byPrefix = new Map<number, Map<ByteString, Set<Watching>>>();
  readonly #spans = new Map<Watching, readonly Span[]>();

  add({ keys, prefixes, spans }: Interest, watching: Watching): void {
    for (const key of keys) addTo(this.#byKey, key, watching);
    for (const prefix of prefixes) {
      const ofLength = this.#byPrefix.get(prefix.length) ?? new TextMap<Set<Watching>>();
      this.#byPrefix.set(prefix.length, ofLength);
      addTo(ofLength, prefix, watching);
    }
    if (spans.length > 0) this.#spans.set(watching, spans);
  }

  remove({ keys, prefixes }: Interest, watching: Watching): void {
    for (const key of keys) removeFrom(this.#byKey, key, watching);
    for (const prefix of prefixes) {
      const ofLength = this.#byPrefix.get(prefix.length);
      if (ofLength === undefined) continue;
      removeFrom(ofLength, prefix, watching);
      if (ofLength.size === 0) this.#byPrefix.delete(prefix.length);
    }
    this.#spans.delete(watching);
  }

  /** Calls `found` several times for a watcher that watches the key in several ways. */
  match(key: ByteString, found: (watching: Watching) => void): void {
    this.#byKey.get(key)?.forEach(found);
    for (const [length, ofLength] of this.#byPrefix) {
      if (length <= key.length) ofLength.get(key.slice(0, length))?.forEach(found);
    }
    for (const [watching, spans] of this.#spans) {
      if (spans.some((span) => isWithin(span, key))) found(watching);
    }
  }
}

function addTo<Watching>(
  map: Map<ByteString, Set<Watching>>,
  text: ByteString,
  watching: Watching,
): void {
  const there = map.get(text);
  if (there === undefined) map.set(text, new Set([watching]));
  else there.add(watching);
}

function removeFrom<Watching>(
  map: Map<ByteString, Set<Watching>>,
  text: ByteString,
  watching: Watching,
): void {
  const there = map.get(text);
  there?.delete(watching);
  if (there?.size === 0) map.delete(text);
}
