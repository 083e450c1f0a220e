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
  valueToJsonFields,
} from "../../kv/index.ts";

/** A longer previous value is omitted. */
const PREVIOUS_BYTES_MAX = 64 * 1024;

export class ChangeText {
  readonly key: ByteString;
  readonly #change: RecordChange;
  #plain: string | undefined;
  #withPrevious: string | undefined;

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

  get revision(): number {
    return this.#change.revision;
  }

  /** The leader's wall-clock time of the change. */
  get time(): number {
    return this.#change.kind === "put" ? this.#change.record.time : this.#change.time;
  }

  get plain(): string {
    this.#plain ??= `{${this.#fields()}}`;
    return this.#plain;
  }

  get withPrevious(): string {
    this.#withPrevious ??= `${this.plain.slice(0, -1)}${this.#previousField()}}`;
    return this.#withPrevious;
  }

  #fields(): string {
    const change = this.#change;
    const key = keyToJsonFields(this.key);
    if (change.kind === "delete") return `"type":"delete","cause":"${change.cause}",${key}`;
    const record = change.record.copy();
    const value = valueToJsonFields(record, "valueType");
    const { createRevision, version } = record;
    const numbers = `"createRevision":${createRevision},"version":${version}`;
    return `"type":"put","cause":"write",${key},${value},${numbers}`;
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
