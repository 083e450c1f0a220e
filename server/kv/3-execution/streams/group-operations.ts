/**
 * Executes the operations on the consumer groups of a stream. A delivered entry belongs to its
 * consumer until that consumer acknowledges the entry, or another consumer claims it.
 */

import { type ClusterTime, unreachable } from "../../../../raft/index.ts";
import type { Features } from "../../../platform/features.ts";
import { type ByteRange, textOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type {
  EntryId,
  StreamChange,
  StreamTime,
} from "../../2-commands/command/stream-operation.ts";
import type { Element } from "../../2-commands/results/result.ts";
import { keyBehind, rangeOfCollection } from "../formats/element-key.ts";
import { ZERO_ID } from "../formats/stream-id.ts";
import {
  deliveriesFrom,
  entryInKey,
  entryKey,
  groupKey,
  ownedBehind,
} from "../formats/stream-key.ts";
import { CURSOR, deliveryIn, GONE, groupIn } from "../formats/stream-records.ts";
import type { Allowance } from "../limits/allowance.ts";
import { keptValue } from "../limits/result-room.ts";
import { done, type Executed, elementsOf } from "./executed.ts";
import { type Member, OpenGroup } from "./open-group.ts";
import type { OpenStream } from "./open-stream.ts";
import { allowEarlyDates, delayUntil } from "./queue-clock.ts";
import { ELEMENTS_PER_DELIVERY, examinedForClaims, SKIPPED_MAX } from "./stream-sizes.ts";

type OnGroup = Extract<StreamChange<ByteRange>, { readonly group: ByteRange }>;
type Change<Does extends OnGroup["does"]> = Extract<OnGroup, { readonly does: Does }>;

/** The overhead of one entry in an answer, in bytes. */
const ENTRY_ANSWER_BYTES = 64;

export class GroupOperations {
  readonly #stream: OpenStream;
  readonly #allowance: Allowance;
  /** In cluster time. */
  readonly #now: ClusterTime;
  readonly #wallMs: number;
  readonly #features: Features;

  constructor(stream: OpenStream, allowance: Allowance, now: StreamTime, features: Features) {
    this.#stream = stream;
    this.#allowance = allowance;
    this.#now = now.time;
    this.#wallMs = now.wallMs;
    this.#features = features;
  }

  do(change: OnGroup): Executed {
    const stream = this.#stream;
    const record = stream.find(groupKey(stream.id, change.group));
    const state = record === undefined ? undefined : groupIn(record.valueBytes);
    if (change.does === "create-group") {
      return state === undefined ? this.#create(change) : this.#changed(0);
    }
    if (state === undefined) return this.#changed(0);
    const group = new OpenGroup(stream, change.group, state);
    if (change.does === "delete-group") {
      group.drop();
      return this.#changed(1);
    }
    const executed = this.#inGroup(group, change);
    if (executed.isChanged) group.save();
    return executed;
  }

  #inGroup(group: OpenGroup, change: Exclude<OnGroup, Change<"create-group" | "delete-group">>) {
    switch (change.does) {
      case "set-group":
        group.state = { ...group.state, last: change.after ?? this.#last, read: change.read };
        return this.#changed(1);
      case "create-consumer": {
        const isNew = group.findMember(change.consumer) === undefined;
        if (isNew) this.#asking(group, change.consumer);
        return this.#changed(isNew ? 1 : 0);
      }
      case "delete-consumer":
        return this.#deleteConsumer(group, change.consumer);
      case "deliver":
        return this.#deliver(group, change);
      case "deliver-again":
        return this.#deliverAgain(group, change);
      case "acknowledge": {
        const count = change.ids.filter((id) => group.release(id)).length;
        this.#allowance.elements -= count;
        return this.#changed(count);
      }
      case "claim":
        return this.#claim(group, change);
      case "claim-idle":
        return this.#claimIdle(group, change);
      case "set-date":
      case "set-deadline":
      case "set-pending": {
        if (change.does !== "set-pending") group.orderByTime(1);
        const aheadMs = this.#aheadMsOf(group, change);
        const member = group.member(change.consumer, this.#now);
        group.give(change.id, member, this.#now + aheadMs, change.deliveries);
        group.releaseIfDeleted(change.id);
        this.#allowance.elements -= ELEMENTS_PER_DELIVERY;
        return this.#changed(1);
      }
      default:
        return unreachable(change);
    }
  }

  #aheadMsOf(
    group: OpenGroup,
    change: Change<"set-date" | "set-deadline" | "set-pending">,
  ): number {
    if (change.does === "set-pending") return -change.idleMs;
    if (change.does === "set-deadline") return change.dueInMs;
    allowEarlyDates(this.#stream, group);
    return delayUntil(group, change.atMs, { time: this.#now, wallMs: this.#wallMs });
  }

  get #last(): EntryId {
    return this.#stream.state.last;
  }

  /** Returns a consumer that may get no new pending entry. */
  #asking(group: OpenGroup, name: ByteRange): Member {
    if (this.#features.hasActiveTimes) return group.seenMember(name, this.#now);
    return group.member(name, this.#now);
  }

  #changed(count: number): Executed {
    return done(count > 0, elementsOf(this.#stream.length, count));
  }

  #create({ group: name, after, read }: Change<"create-group">): Executed {
    const stream = this.#stream;
    new OpenGroup(stream, name, stream.newGroup(after ?? this.#last, read)).save();
    return this.#changed(1);
  }

  #deleteConsumer(group: OpenGroup, name: ByteRange): Executed {
    const stream = this.#stream;
    const member = group.findMember(name);
    if (member === undefined) return this.#changed(0);
    const ids = this.#ownedBy(group, member, ZERO_ID, this.#allowance.removable);
    for (const id of ids) group.release(id);
    this.#allowance.elements -= ids.length;
    const isMore = member.state.pending > 0;
    if (!isMore) group.removeMember(member);
    return done(true, { ...elementsOf(stream.length, ids.length), isMore });
  }

  // ---- Delivery --------------------------------------------------------------------------------

  /** How many entries this command may still deliver. */
  get #deliverable(): number {
    const left = Math.floor(this.#allowance.elements / ELEMENTS_PER_DELIVERY);
    return Math.max(1, Math.min(left, this.#allowance.limits.deliveredMax));
  }

  #deliver(group: OpenGroup, { consumer, limit, isForgotten }: Change<"deliver">): Executed {
    const stream = this.#stream;
    const member = this.#asking(group, consumer);
    const entries = rangeOfCollection(stream.id, "name");
    const start = keyBehind(entryKey(stream.id, group.state.last));
    const most = Math.min(limit, this.#deliverable);
    const items: Element[] = [];
    const read: EntryId[] = [];
    if (most > 0) {
      stream.elements.scan({ ...entries, start }, ({ key, valueBytes }) => {
        const id = entryInKey(key);
        if (group.isAhead(id)) return read.push(id) - items.length < SKIPPED_MAX;
        const item = this.#answer(id, valueBytes);
        if (item === undefined) return false;
        read.push(id);
        return items.push(item) < most;
      });
    }
    group.advance(read, 0, this.#features.hasTrimmedAsRead);
    if (!isForgotten && items.length > 0) {
      member.state.active = this.#now;
      for (const { name } of items) group.give(name, member, this.#now, 1);
    }
    this.#allowance.elements -= items.length * ELEMENTS_PER_DELIVERY;
    return done(true, elementsOf(stream.length, items.length, items));
  }

  #deliverAgain(group: OpenGroup, { consumer, after, limit }: Change<"deliver-again">): Executed {
    const member = this.#asking(group, consumer);
    const most = Math.min(limit, this.#deliverable);
    const items: Element[] = [];
    for (const id of this.#ownedBy(group, member, after, most)) {
      const entry = this.#stream.find(entryKey(this.#stream.id, id));
      const item = this.#answer(id, entry?.valueBytes);
      if (item === undefined) break;
      items.push(item);
      const count = group.deliveryOf(id)?.count ?? 0;
      if (entry !== undefined) group.give(id, member, this.#now, count + 1);
    }
    this.#allowance.elements -= items.length * ELEMENTS_PER_DELIVERY;
    return done(true, elementsOf(this.#stream.length, items.length, items));
  }

  // ---- Claims ----------------------------------------------------------------------------------

  #claim(group: OpenGroup, change: Change<"claim">): Executed {
    const stream = this.#stream;
    const { ids, minIdleMs, idleMs, deliveries, isForced, onlyIds, last } = change;
    if (last !== undefined && last > group.state.last) group.state = { ...group.state, last };
    const items: Element[] = [];
    // The consumer is created only if it gets an entry.
    let member: Member | undefined;
    for (const id of ids) {
      const delivery = group.deliveryOf(id);
      const entry = stream.find(entryKey(stream.id, id));
      if (entry === undefined) {
        group.release(id);
        continue;
      }
      if (delivery === undefined && !isForced) continue;
      // Skip a delayed job: after an acknowledgement, the group would read it again as a new one.
      if (group.isAhead(id)) continue;
      if (delivery !== undefined && this.#now - group.timeOf(delivery) < minIdleMs) continue;
      const item = this.#answer(id, onlyIds ? undefined : entry.valueBytes);
      if (item === undefined) break;
      items.push({ ...item, score: 0 });
      const before = delivery?.count ?? 1;
      const count = deliveries ?? (onlyIds ? before : before + 1);
      member ??= group.member(change.consumer, this.#now);
      group.give(id, member, this.#now - idleMs, count);
    }
    this.#allowance.elements -= ids.length * ELEMENTS_PER_DELIVERY;
    return done(true, elementsOf(stream.length, items.length, items));
  }

  #claimIdle(group: OpenGroup, change: Change<"claim-idle">): Executed {
    const { consumer, onlyIds } = change;
    const { found, cursor } = this.#findIdle(group, change);
    let member: Member | undefined;
    for (const { name: id, score } of found) {
      if (score === GONE) group.release(id);
      else {
        const count = group.deliveryOf(id)?.count ?? 0;
        member ??= group.member(consumer, this.#now);
        group.give(id, member, this.#now, onlyIds ? count : count + 1);
      }
    }
    this.#allowance.elements -= found.length * ELEMENTS_PER_DELIVERY;
    const items = [...found, { name: cursor, value: "", score: CURSOR }];
    return done(true, elementsOf(this.#stream.length, found.length, items));
  }

  #findIdle(
    group: OpenGroup,
    { first, limit, minIdleMs, onlyIds }: Change<"claim-idle">,
  ): { readonly found: readonly Element[]; readonly cursor: EntryId } {
    const stream = this.#stream;
    const most = Math.min(limit, this.#deliverable);
    let left = examinedForClaims(most, this.#allowance.limits);
    const found: Element[] = [];
    let cursor: EntryId = ZERO_ID;
    stream.elements.scan(deliveriesFrom(stream.id, group.state.number, first), (record) => {
      const id = entryInKey(record.key);
      const time = group.timeOf(deliveryIn(record.valueBytes));
      const isOver = left === 0 || found.length === most;
      left -= 1;
      const entry = isOver ? undefined : stream.find(entryKey(stream.id, id));
      const isIdle = entry === undefined || (this.#now - time >= minIdleMs && !group.isAhead(id));
      if (!isOver && !isIdle) return true;
      const item = isOver ? undefined : this.#answer(id, entry?.valueBytes);
      if (item === undefined) cursor = id;
      else found.push(onlyIds ? { ...item, value: "" } : item);
      return item !== undefined;
    });
    return { found, cursor };
  }

  // ---- Entries ---------------------------------------------------------------------------------

  /** Returns the ids of a consumer's pending entries after the id `after`. */
  #ownedBy(group: OpenGroup, member: Member, after: EntryId, limit: number): readonly EntryId[] {
    const stream = this.#stream;
    const ids: EntryId[] = [];
    const range = ownedBehind(stream.id, group.state.number, member.state.number, after);
    if (limit > 0) {
      stream.elements.scan(range, ({ key }) => ids.push(entryInKey(key)) < limit);
    }
    return ids;
  }

  /** Returns undefined if the answer is full. The entry must then not be delivered. */
  #answer(id: EntryId, value: ByteRange | undefined): Element | undefined {
    const allowance = this.#allowance;
    if (allowance.answerBytes <= 0) return undefined;
    const text: ByteString = value === undefined ? "" : textOf(value);
    allowance.answerBytes -= ENTRY_ANSWER_BYTES + text.length;
    return keptValue({ name: id, value: text, score: value === undefined ? GONE : 0 });
  }
}
