/**
 * A change as JSON, written once for all watchers. It reads the store's memory, so it must only be
 * used while the change is visited.
 */
import {
  type ByteString,
  byteStringOf,
  keyToJsonFields,
  type RecordChange,
  recordToJson,
  shownCause,
} from "../../kv/index.ts";
import { type Format, type Json, valueFields } from "./format.ts";

/** A longer previous value is omitted. */
const PREVIOUS_BYTES_MAX = 64 * 1024;

export class ChangeText {
  readonly key: ByteString;
  readonly #change: RecordChange;
  /** The object without its end. */
  #opened: Map<Format, Json> | undefined;
  #previous: string | undefined;

  constructor(change: RecordChange) {
    this.#change = change;
    this.key = byteStringOf(change.key);
  }

  get type(): "put" | "delete" {
    return this.#change.kind;
  }

  /** Whether the change cannot be shown, because its large value is no longer kept. */
  get isDropped(): boolean {
    return this.#change.kind === "put" && this.#change.record.isDropped === true;
  }

  /** The length of the value that was written. */
  get valueLength(): number {
    if (this.#change.kind === "delete") return 0;
    const { from, to } = this.#change.record.valueBytes;
    return to - from;
  }

  get revision(): number {
    return this.#change.revision;
  }

  /** The leader's wall-clock time of the change. */
  get time(): number {
    return this.#change.kind === "put" ? this.#change.record.time : this.#change.time;
  }

  toJson(format: Format, withPrevious: boolean): Json {
    this.#opened ??= new Map();
    const opened = this.#opened.get(format) ?? this.#open(format);
    this.#opened.set(format, opened);
    if (!withPrevious) return [...opened, "}"];
    this.#previous ??= this.#previousField();
    return [...opened, format.rewrite(this.#previous), "}"];
  }

  #open(format: Format): Json {
    const change = this.#change;
    const key = keyToJsonFields(this.key);
    if (change.kind === "delete")
      return [`{"type":"delete","cause":"${shownCause(change.cause)}",${key}`];
    const record = change.record.copy();
    const numbers = `"createRevision":${record.createRevision},"version":${record.version}`;
    return [`{"type":"put","cause":"write",${key},`, valueFields(format, record), `,${numbers}`];
  }

  #previousField(): string {
    const { previous } = this.#change;
    if (previous === undefined) return this.#hadPrevious ? OMITTED : "";
    const { from, to } = previous.valueBytes;
    if (to - from > PREVIOUS_BYTES_MAX) return OMITTED;
    return `,"previous":${recordToJson(this.key, previous.copy())}`;
  }

  /** Also true if the previous record is no longer kept. */
  get #hadPrevious(): boolean {
    return this.#change.kind === "delete" || this.#change.record.version > 1;
  }
}

const OMITTED = ',"omitted":"previous"';
