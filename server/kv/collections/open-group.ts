/**
 * A group of a stream while one operation changes it: its consumers, and the entries that they got
 * and have not acknowledged. `save` must be called at the end.
 */
import { assert } from "../../../raft/index.ts";
import type { EntryId } from "../command/stream-operation.ts";
import { type ByteRange, copyOf, textOf, wholeOf } from "../store/byte-range.ts";
import type { ByteString } from "../store/record.ts";
import { recordBytes } from "../store/version.ts";
import type { OpenStream } from "./open-stream.ts";
import {
  consumerKey,
  consumerNameKey,
  deliveryKey,
  groupKey,
  ownedKey,
  workOf,
} from "./stream-key.ts";
import {
  type ConsumerState,
  consumerIn,
  consumerToBytes,
  DELIVERY_BYTES,
  type Delivery,
  deliveryIn,
  deliveryToBytes,
  type GroupState,
  groupToBytes,
} from "./stream-records.ts";

const NOTHING = wholeOf(Buffer.alloc(0));

/** A consumer that may change. */
export interface Member {
  readonly name: ByteRange;
  state: ConsumerState;
}

export class OpenGroup {
  state: GroupState;
  readonly #stream: OpenStream;
  readonly #name: ByteRange;
  readonly #members = new Map<number, Member>();

  constructor(stream: OpenStream, name: ByteRange, state: GroupState) {
    this.#stream = stream;
    this.#name = name;
    this.state = state;
  }

  findMember(name: ByteRange): Member | undefined {
    const record = this.#stream.find(consumerKey(this.#stream.id, this.state.number, name));
    if (record === undefined) return undefined;
    const state = consumerIn(record.valueBytes);
    return this.#kept({ name, state });
  }

  /** Creates the consumer if there is none with this name. To be called once for a name. */
  member(name: ByteRange, now: number): Member {
    const found = this.findMember(name);
    if (found !== undefined) {
      found.state = { ...found.state, seen: now };
      return found;
    }
    const { id } = this.#stream;
    const { consumersMade, consumers, nameBytes, number: group } = this.state;
    const number = consumersMade + 1;
    const length = name.to - name.from;
    this.state = {
      ...this.state,
      ...{ consumersMade: number, consumers: consumers + 1, nameBytes: nameBytes + length },
    };
    this.#stream.put(consumerNameKey(id, group, number), name);
    return this.#kept({ name, state: { number, seen: now, pending: 0 } });
  }

  /** Its entries must be released already. */
  removeMember({ name, state: { number } }: Member): void {
    const { id } = this.#stream;
    const { number: group, consumers, nameBytes } = this.state;
    this.#stream.remove(consumerKey(id, group, name));
    this.#stream.remove(consumerNameKey(id, group, number));
    this.#members.delete(number);
    const rest = nameBytes - (name.to - name.from);
    this.state = { ...this.state, consumers: consumers - 1, nameBytes: rest };
  }

  deliveryOf(entry: EntryId): Delivery | undefined {
    const record = this.#stream.find(deliveryKey(this.#stream.id, this.state.number, entry));
    return record === undefined ? undefined : deliveryIn(record.valueBytes);
  }

  /** Gives an entry to a consumer, whoever had it before. */
  give(entry: EntryId, member: Member, time: number, count: number): void {
    const { id } = this.#stream;
    const { number: group } = this.state;
    const owner = this.deliveryOf(entry)?.consumer;
    const consumer = member.state.number;
    if (owner !== consumer) {
      if (owner !== undefined) this.#disown(entry, owner);
      else this.state = { ...this.state, pending: this.state.pending + 1 };
      member.state = { ...member.state, pending: member.state.pending + 1 };
      this.#stream.put(ownedKey(id, group, consumer, entry), NOTHING);
    }
    const delivery = { consumer, time: Math.max(0, time), count };
    this.#stream.put(deliveryKey(id, group, entry), wholeOf(deliveryToBytes(delivery)));
  }

  /** Returns false if nobody has the entry. */
  release(entry: EntryId): boolean {
    const owner = this.deliveryOf(entry)?.consumer;
    if (owner === undefined) return false;
    this.#disown(entry, owner);
    this.#stream.remove(deliveryKey(this.#stream.id, this.state.number, entry));
    this.state = { ...this.state, pending: this.state.pending - 1 };
    return true;
  }

  save(): void {
    const { id } = this.#stream;
    for (const { name, state } of this.#members.values()) {
      const key = consumerKey(id, this.state.number, name);
      this.#stream.put(key, wholeOf(consumerToBytes(state)));
    }
    this.#stream.put(groupKey(id, this.#name), wholeOf(groupToBytes(this.state)));
  }

  /** Removes the group. What belongs to it remains for later entries. */
  drop(): void {
    const { id, state } = this.#stream;
    const { number, pending, consumers, nameBytes } = this.state;
    this.#stream.remove(groupKey(id, this.#name));
    this.#stream.state = { ...state, groups: state.groups - 1 };
    const count = 2 * (pending + consumers);
    if (count === 0) return;
    const bytes = pending * DELIVERED_BYTES + consumers * MEMBER_BYTES + 2 * nameBytes;
    this.#stream.leave(workOf(id, number), count, bytes);
  }

  #disown(entry: EntryId, owner: number): void {
    const member = this.#memberOf(owner);
    this.#stream.remove(ownedKey(this.#stream.id, this.state.number, owner, entry));
    member.state = { ...member.state, pending: member.state.pending - 1 };
  }

  #memberOf(number: number): Member {
    const known = this.#members.get(number);
    if (known !== undefined) return known;
    const record = this.#stream.find(consumerNameKey(this.#stream.id, this.state.number, number));
    const name = record === undefined ? undefined : copyOf(record.valueBytes);
    const member = name === undefined ? undefined : this.findMember(name);
    assert(member !== undefined, "a pending entry has a consumer");
    return member;
  }

  #kept(member: Member): Member {
    const { number } = member.state;
    const known = this.#members.get(number);
    if (known === undefined) this.#members.set(number, member);
    return known ?? member;
  }
}

const NO_ID = { revision: 0, ordinal: 0 };
const ANY_ENTRY: ByteString = "\0".repeat(16);

function sizeOf(key: ByteRange, valueBytes: number): number {
  return recordBytes(key.to - key.from, valueBytes);
}

/** The size of the two records of a pending entry, and of a consumer without its name. */
const DELIVERED_BYTES =
  sizeOf(deliveryKey(NO_ID, 0, ANY_ENTRY), DELIVERY_BYTES) +
  sizeOf(ownedKey(NO_ID, 0, 0, ANY_ENTRY), 0);
const MEMBER_BYTES =
  sizeOf(consumerKey(NO_ID, 0, NOTHING), DELIVERY_BYTES) + sizeOf(consumerNameKey(NO_ID, 0, 0), 0);

/** The name of a consumer, for answers. */
export function nameOfConsumer(
  elements: Pick<OpenStream, "find">,
  id: OpenStream["id"],
  group: number,
  consumer: number,
): ByteString {
  const record = elements.find(consumerNameKey(id, group, consumer));
  return record === undefined ? "" : textOf(record.valueBytes);
}
