/** A change as etcd tells it, converted once for all watches that want it. */
import { type ByteString, byteStringOf, lengthOf, type RecordChange } from "../../../kv/index.ts";
import { keyValueOf } from "../services/keys.ts";
import type { Given } from "../wire/message.ts";
import type { EVENT } from "../wire/watch-messages.ts";

export type Event = Given<(typeof EVENT)["message"]>;

/** The numbers of a record take up to so many bytes in a message. */
const NUMBERS_BYTES = 48;

export function bytesOfEvents(events: readonly Event[]): number {
  let bytes = 0;
  for (const { kv, prev_kv } of events) bytes += sizeOf(kv) + sizeOf(prev_kv);
  return bytes;
}

function sizeOf(record: Event["kv"]): number {
  if (record === undefined) return 0;
  return NUMBERS_BYTES + (record.key?.length ?? 0) + (record.value?.length ?? 0);
}

const PUT = 0;
const DELETE = 1;

/** It reads the store's memory, so it must only be used while the change is visited. */
export class Change {
  readonly key: ByteString;
  readonly #change: RecordChange;
  #plain: Event | undefined;
  #withPrevious: Event | undefined;

  constructor(change: RecordChange) {
    this.#change = change;
    this.key = byteStringOf(change.key);
  }

  get revision(): number {
    return this.#change.revision;
  }

  get isDeletion(): boolean {
    return this.#change.kind === "delete";
  }

  /** Whether the event would need a large value that is no longer kept. */
  lacksValue(withPrevious: boolean): boolean {
    const change = this.#change;
    if (withPrevious && change.previous?.isDropped === true) return true;
    return change.kind === "put" && change.record.isDropped === true;
  }

  /** The size of the keys and values that the event would copy. */
  bytesWith(withPrevious: boolean): number {
    const change = this.#change;
    const hasPrevious = withPrevious && change.previous !== undefined;
    const previous = hasPrevious ? this.key.length + lengthOfValue(change.previous) : 0;
    return this.key.length + previous + (change.kind === "put" ? lengthOfValue(change.record) : 0);
  }

  get plain(): Event {
    this.#plain ??= this.#event();
    return this.#plain;
  }

  get withPrevious(): Event {
    const { previous } = this.#change;
    this.#withPrevious ??=
      previous === undefined
        ? this.plain
        : { ...this.plain, prev_kv: keyValueOf(this.key, previous.copy()) };
    return this.#withPrevious;
  }

  #event(): Event {
    const change = this.#change;
    return change.kind === "delete"
      ? { type: DELETE, kv: { key: this.key, mod_revision: change.revision } }
      : { type: PUT, kv: keyValueOf(this.key, change.record.copy()) };
  }
}

function lengthOfValue(record: RecordChange["previous"]): number {
  return record === undefined ? 0 : lengthOf(record.valueBytes);
}
