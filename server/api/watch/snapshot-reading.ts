/**
 * Reads the watched records at one revision, page by page. It pins nothing: if the revision is
 * compacted before the end, the watcher begins again.
 */
import {
  type ByteString,
  hasDroppedValue,
  type KvReader,
  type KvRecord,
  keyToJsonFields,
} from "../../kv/index.ts";
import { type Chunk, encodeMessage, type Format, type Json, valueFields } from "./format.ts";
import { type Span, spansOf } from "./interest.ts";
import type { Wanted } from "./wanted.ts";

const PAGE = { limit: 250, bytesMax: 64 * 1024 } as const;

export class SnapshotReading {
  readonly revision: number;
  readonly #format: Format;
  /** The unread spans. */
  readonly #spans: Span[];

  constructor({ interest, types, format }: Wanted, revision: number) {
    this.revision = revision;
    this.#format = format;
    this.#spans = types === "delete" ? [] : [...spansOf(interest)];
  }

  next(reader: KvReader): readonly Chunk[] | "end" | "compacted" {
    const past = reader.at(this.revision);
    if (typeof past === "string") return "compacted";
    for (let span = this.#spans.shift(); span !== undefined; span = this.#spans.shift()) {
      const { items, next } = past.list({ ...span, ...PAGE });
      if (hasDroppedValue({ items })) return "compacted";
      if (next !== undefined) this.#spans.unshift({ start: next, end: span.end });
      if (items.length > 0) return this.#write(items);
    }
    return "end";
  }

  #write(items: readonly { readonly key: ByteString; readonly record: KvRecord }[]): Chunk[] {
    const changes = items.map(({ key, record }) => recordText(this.#format, key, record));
    const fields = `"revision":${this.revision},"snapshot":true`;
    return encodeMessage(this.#format, undefined, fields, changes);
  }
}

/** Each record contains its revision, unlike a change, whose message has it. */
function recordText(format: Format, key: ByteString, record: KvRecord): Json {
  const { revision, createRevision, version } = record;
  const start = `{"type":"put","cause":"write",${keyToJsonFields(key)},`;
  const numbers = `"revision":${revision},"createRevision":${createRevision},"version":${version}`;
  return [start, valueFields(format, record), `,${numbers}}`];
}
