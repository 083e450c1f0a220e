/**
 * A stream while one operation changes it. This class counts the stream's records, and `save`
 * writes the head at the end. Unlike other collections, a stream may be empty.
 */

import { type ByteRange, rangeOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { StoredRecord } from "../../1-store/records/record-store.ts";
import type { Origin } from "../../2-commands/command/queue-operation.ts";
import type { EntryId, NewId } from "../../2-commands/command/stream-operation.ts";
import type { KeyStores } from "../collections/collections.ts";
import type { CollectionId } from "../formats/element-key.ts";
import type { Head } from "../formats/head.ts";
import {
  originKey,
  originOf,
  originToBytes,
  presentIdKey,
  presentIdOf,
} from "../formats/job-origin.ts";
import { nextId, ZERO_ID } from "../formats/stream-id.ts";
import { entryKey } from "../formats/stream-key.ts";
import { atMost, type GroupState, NEW_GROUP, type StreamState } from "../formats/stream-records.ts";
import type { Moment } from "../limits/moment.ts";

const NEW: StreamState = {
  last: ZERO_ID,
  deleted: ZERO_ID,
  added: 0,
  records: 0,
  groups: 0,
  groupsMade: 0,
  isQueue: false,
  hasLanes: false,
  hasOrigins: false,
};

export class OpenStream {
  readonly id: CollectionId;
  /** The number of entries. */
  length: number;
  state: StreamState;
  readonly #keys: KeyStores;
  #bytes: number;
  #records: number;

  /** Without a head, the stream is new. */
  constructor(keys: KeyStores, head: Head | undefined, revision: number) {
    this.#keys = keys;
    this.id = head?.id ?? keys.collections.newId(revision);
    this.length = head?.length ?? 0;
    this.state = head?.stream ?? NEW;
    this.#bytes = head?.bytes ?? 0;
    this.#records = this.state.records;
  }

  get elements(): KeyStores["collections"]["elements"] {
    return this.#keys.collections.elements;
  }

  get pausedMs(): number {
    return this.#keys.collections.pausedMs;
  }

  get hasExactQueues(): boolean {
    return this.#keys.collections.hasExactQueues;
  }

  /** The record is only valid until the next change. */
  find(key: ByteRange): StoredRecord | undefined {
    return this.elements.find(key);
  }

  put(key: ByteRange, value: ByteRange, isNew = false): void {
    const { size } = this.elements;
    this.elements.chargeFind?.();
    this.#bytes += this.#keys.collections.putElement(key, value, false, isNew);
    this.#records += this.elements.size - size;
  }

  /** Returns false if there is no such record. With `isThere`, the record is known to exist. */
  remove(key: ByteRange, isThere = false): boolean {
    if (isThere) this.elements.chargeFind?.();
    else if (this.find(key) === undefined) return false;
    this.#bytes -= this.#keys.collections.removeElement(key);
    this.#records -= 1;
    return true;
  }

  /** Returns undefined if the id would not be the highest. */
  addEntry(wanted: NewId, value: ByteRange, wallMs: number): EntryId | undefined {
    const { last, deleted, added, records, groups, groupsMade, isQueue, hasLanes, hasOrigins } =
      this.state;
    const id = nextId(wanted, last, wallMs);
    if (id === undefined) return undefined;
    this.put(entryKey(this.id, id), value, true);
    this.length += 1;
    this.state = {
      last: id,
      deleted,
      added: added + 1,
      records,
      groups,
      groupsMade,
      isQueue,
      hasLanes,
      hasOrigins,
    };
    return id;
  }

  /** Returns false if there is no such entry. */
  deleteEntry(id: EntryId, isThere = false): boolean {
    if (!this.remove(entryKey(this.id, id), isThere)) return false;
    this.length -= 1;
    this.removeOrigin(id);
    if (id > this.state.deleted) this.state = { ...this.state, deleted: id };
    return true;
  }

  originOf(job: EntryId): Origin<ByteString> | undefined {
    return this.state.hasOrigins ? originOf(this.elements, this.id, job) : undefined;
  }

  presentIdOf(origin: Origin<ByteString>): EntryId | undefined {
    return this.state.hasOrigins ? presentIdOf(this.elements, this.id, origin) : undefined;
  }

  /** A queue that is created anew may use an id again. Then the later job gets the origin. */
  setOrigin(job: EntryId, origin: Origin<ByteString>): void {
    this.removeOrigin(job);
    const earlier = this.presentIdOf(origin);
    if (earlier !== undefined) this.removeOrigin(earlier);
    this.put(originKey(this.id, job), originToBytes(origin));
    this.put(presentIdKey(this.id, origin), rangeOf(job));
    this.state = { ...this.state, hasOrigins: true };
  }

  /** Whoever removes an entry other than by `deleteEntry` calls this. */
  removeOrigin(job: EntryId): void {
    const origin = this.originOf(job);
    if (origin === undefined) return;
    this.remove(originKey(this.id, job), true);
    this.remove(presentIdKey(this.id, origin), true);
  }

  /** Counts another group, which the caller saves. */
  newGroup(last: EntryId, read: number | undefined): GroupState {
    const number = this.state.groupsMade + 1;
    this.state = { ...this.state, groups: this.state.groups + 1, groupsMade: number };
    return { ...NEW_GROUP, number, last, read };
  }

  /** Marks the records with this key prefix as leftovers, which later log entries remove. */
  leave(beginning: ByteRange, records: number, bytes: number): void {
    this.#records -= records;
    this.#bytes -= bytes;
    this.#keys.collections.leavePart(beginning);
  }

  save(key: ByteRange, revision: number, { wallMs: time, author: principal }: Moment): void {
    const { collections, records } = this.#keys;
    const expiresAt = collections.expiryOf(key);
    const written = { type: "binary", revision, lease: 0, expiresAt, time, principal } as const;
    const { last, deleted, groups, groupsMade, isQueue, hasLanes } = this.state;
    // Clamp here, because a draft keeps the head without encoding it.
    const added = atMost(this.state.added);
    const stream = {
      last,
      deleted,
      added,
      records: this.#records,
      groups,
      groupsMade,
      isQueue,
      hasLanes,
      hasOrigins: this.state.hasOrigins && this.length > 0,
    };
    const { id, length } = this;
    const head: Head = { kind: "stream", id, length, bytes: this.#bytes, stream };
    collections.save(key, head, written);
    records.advance(revision);
  }
}
