/** A queue while one operation changes it. Its stream and its group are created if necessary. */

import { type ByteRange, rangeOf } from "../../1-store/bytes/byte-range.ts";
import type { EntryId } from "../../2-commands/command/stream-operation.ts";
import type { KeyStores } from "../collections/collections.ts";
import { type JobState, QUEUE_CONSUMERS, QUEUE_GROUP } from "../formats/job-state.ts";
import { ZERO_ID } from "../formats/stream-id.ts";
import { entryKey } from "../formats/stream-key.ts";
import type { Moment } from "../limits/moment.ts";
import { type Member, OpenGroup } from "../streams/open-group.ts";
import { OpenStream } from "../streams/open-stream.ts";
import { QueueView, queueGroupOf } from "./queue-view.ts";

export class OpenQueue {
  readonly key: ByteRange;
  readonly stream: OpenStream;
  readonly group: OpenGroup;
  readonly #revision: number;
  readonly #moment: Moment;
  readonly #members: Partial<Record<JobState, Member>> = {};

  constructor(keys: KeyStores, key: ByteRange, revision: number, moment: Moment) {
    this.key = key;
    this.#revision = revision;
    this.#moment = moment;
    this.stream = new OpenStream(keys, keys.collections.headOf(key), revision);
    const state = queueGroupOf(this.stream.elements, this.stream.id);
    this.group = new OpenGroup(
      this.stream,
      rangeOf(QUEUE_GROUP),
      state ?? this.stream.newGroup(ZERO_ID, undefined),
    );
  }

  view(): QueueView {
    return new QueueView(this.stream, this.stream.id, this.#moment, this.group.state);
  }

  /** The value is only valid until the next change. */
  find(id: EntryId): ByteRange | undefined {
    return this.stream.find(entryKey(this.stream.id, id))?.valueBytes;
  }

  deliveriesOf(id: EntryId): number {
    return this.group.deliveryOf(id)?.count ?? 0;
  }

  /** Makes a job pending until `forMs` from now. An earlier receipt becomes invalid. */
  hide(id: EntryId, state: JobState, forMs: number, deliveries: number, receipt = 0): void {
    const { time } = this.#moment;
    this.#members[state] ??= this.group.member(rangeOf(QUEUE_CONSUMERS[state]), time);
    this.group.give(id, this.#members[state], time + forMs, deliveries, receipt);
  }

  /** Delays a job that was just added. */
  delayNew(id: EntryId, forMs: number): void {
    this.hide(id, "delayed", forMs, 0);
    // Pass the job now if it is the next unread one. Otherwise a later claim skips it.
    if (this.view().unread().next().value?.id === id) this.group.advance([id]);
  }

  /** The job must exist. */
  replace(id: EntryId, value: ByteRange): void {
    this.stream.put(entryKey(this.stream.id, id), value);
  }

  delete(id: EntryId): void {
    this.group.release(id);
    this.stream.deleteEntry(id);
  }

  save(): void {
    this.group.save();
    this.stream.save(this.key, this.#revision, this.#moment);
  }
}

/** Ends the claims and delays of jobs that an operation on the stream has deleted. */
export function releaseDeleted(stream: OpenStream, ids: readonly EntryId[]): void {
  const state = queueGroupOf(stream.elements, stream.id);
  if (state === undefined) return;
  const group = new OpenGroup(stream, rangeOf(QUEUE_GROUP), state);
  if (ids.filter((id) => group.releaseIfDeleted(id)).length > 0) group.save();
}
