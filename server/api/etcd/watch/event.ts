/** A change as etcd tells it, converted once for all watches that want it. */
import { type ByteString, byteStringOf, type RecordChange } from "../../../kv/index.ts";
import { keyValueOf } from "../services/keys.ts";
import type { Given } from "../wire/message.ts";
import type { EVENT } from "../wire/watch-messages.ts";

export type Event = Given<(typeof EVENT)["message"]>;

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

  /** About the memory that the event needs. */
  get bytes(): number {
    const change = this.#change;
    if (change.kind === "delete") return this.key.length;
    const { from, to } = change.record.valueBytes;
    return this.key.length + to - from;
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
