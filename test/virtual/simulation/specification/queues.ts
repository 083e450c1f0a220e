/** Queues as docs/queues.md describes them, on the plain streams. No quota and no limit is met. */
import assert from "node:assert/strict";
import type {
  DeadLetter,
  QueueChange,
  Receipt,
} from "../../../../server/kv/2-commands/command/queue-operation.ts";
import type {
  NewId,
  StreamTime,
} from "../../../../server/kv/2-commands/command/stream-operation.ts";
import { packFields, unpackFields } from "../../../../server/kv/index.ts";
import {
  consumerIn,
  type Done,
  type Group,
  give,
  hasDeadline,
  type Item,
  idOf,
  type PlainOrigin,
  type PlainStream,
  textOfId,
} from "./streams.ts";

type Of<Does> = Extract<QueueChange<string>, { readonly does: Does }>;

/** `append` adds a job, which is pending only if its delay or its date lies ahead. */
export type PlainChange =
  | QueueChange<string>
  | {
      readonly does: "append";
      readonly value: string;
      readonly delayMs: number;
      readonly atMs: number;
    };

export interface QueueMoment extends StreamTime {
  readonly level: number;
}

interface Waiting {
  readonly id: bigint;
  readonly since: number;
  readonly isUnread: boolean;
}

interface Moved {
  readonly value: string;
  /** It names its queue. */
  readonly origin: PlainOrigin | undefined;
  readonly isDead: boolean;
}

const GROUP = "workers";
const CLAIMED = "http:claimed";
const DELAYED = "http:delayed";
const FAILURES_FROM_LEVEL = 8;
const DEADLINES_FROM_LEVEL = 13;
const NAMES_FROM_LEVEL = 13;
const DATES_FROM_LEVEL = 14;
const ORIGINS_FROM_LEVEL = 14;
const DEAD_LETTER_SEQUENCE = 1_000_000n;

/** One operation. The caller adds the jobs in `moved` to the other queue. */
export class PlainQueue {
  readonly moved: Moved[] = [];
  readonly #stream: PlainStream;
  readonly #now: QueueMoment;
  readonly #name: string;
  #isChanged = false;

  /** `name` is needed only by an operation that can move a job. */
  constructor(stream: PlainStream, now: QueueMoment, name = "") {
    this.#name = name;
    this.#stream = stream;
    this.#now = now;
  }

  do(change: PlainChange, revision: number): Done {
    const done = this.#execute(change, revision);
    // A move by id needs no index by time, and leaves building one to a later call.
    if (this.#isChanged && change.does !== "move-jobs") this.#changed().isQueue = true;
    this.#stream.releaseDeleted();
    return { ...done, isChanged: this.#isChanged };
  }

  /** Takes a job that has moved from another queue. */
  receive({ value, origin, isDead }: Moved): void {
    const first = (BigInt(this.#now.wallMs) << 64n) + DEAD_LETTER_SEQUENCE;
    const isExact = isDead && this.#now.level >= ORIGINS_FROM_LEVEL && first > this.#stream.last;
    const { name } = this.append(
      value,
      isExact ? { kind: "exact", id: textOfId(first) } : undefined,
    );
    if (origin === undefined) return;
    const queue = origin.queue === this.#name ? "" : origin.queue;
    this.#stream.setOrigin(idOf(name), { ...origin, queue });
  }

  append(value: string, id: NewId = { kind: "now" }): Item {
    this.#changed();
    const plain = { id, onlyExisting: false, trim: undefined } as const;
    const done = this.#stream.do({ does: "add", value, ...plain }, this.#now);
    if (typeof done === "string" || done.items[0] === undefined) throw new Error("no id is left");
    return done.items[0];
  }

  holds(receipt: Receipt): boolean {
    const id = idOf(receipt.id);
    return this.#pending(id)?.receipt === receipt.revision && this.#valueOf(id) !== undefined;
  }

  #execute(change: PlainChange, revision: number): Omit<Done, "isChanged"> {
    if (change.does === "append") {
      const delayMs = Math.max(change.delayMs, this.#delayUntil(change.atMs));
      if (delayMs > 0)
        return this.#execute({ does: "add", value: change.value, delayMs }, revision);
      return { count: 1, items: [this.append(change.value)] };
    }
    if (change.does === "claim") return this.#claim(change, revision);
    if (change.does === "move") {
      for (const { id, value } of this.#taken(
        byTime([...this.#unread(), ...this.#due(Infinity)]),
      )) {
        this.#move(id, value, false);
        if (this.moved.length === change.limit) break;
      }
      return { count: this.moved.length, items: [] };
    }
    if (change.does === "move-jobs") {
      for (const id of change.ids.map(idOf)) {
        const value = this.#valueOf(id);
        if (value === undefined) continue;
        this.#move(id, value, false);
      }
      return { count: this.moved.length, items: [] };
    }
    if (change.does === "promote")
      return { count: change.ids.filter((id) => this.#promotes(idOf(id))).length, items: [] };
    if (change.does === "add") {
      const item = this.append(change.value);
      const id = idOf(item.name);
      this.#hide(id, DELAYED, change.delayMs, 0);
      if (this.#unread()[0]?.id === id) this.#changed().last = id;
      return { count: 1, items: [item] };
    }
    if (!("receipts" in change)) throw new Error(`only lanes.ts knows ${change.does}`);
    const items = change.receipts.map((one) => ({
      name: one.id,
      value: this.#use(one, change) ? "held" : "lost",
      score: one.revision,
    }));
    return { count: items.filter(({ value }) => value === "held").length, items };
  }

  /** While jobs are pending, a date is converted as before, unless that is early or too late. */
  #delayUntil(atMs: number): number {
    const { time, wallMs, level } = this.#now;
    if (atMs === 0 || level < DATES_FROM_LEVEL) return atMs - wallMs;
    const group = this.#changed();
    const lateMs = wallMs - time - (group.dateOffsetMs ?? Infinity);
    const keptMs = group.pending.length > 0 && lateMs > 0 && lateMs <= 1_000 ? lateMs : 0;
    group.dateOffsetMs = wallMs - time - keptMs;
    return atMs - wallMs + keptMs;
  }

  #claim(change: Of<"claim">, revision: number): Omit<Done, "isChanged"> {
    const { visibilityMs, hasReceipts, onlyPending, deadLetter, limit } = change;
    const due = this.#due(visibilityMs);
    const unread = onlyPending ? [] : this.#unread();
    const items: Item[] = [];
    const overdue = due.filter(({ id }) => this.#pending(id)?.owner.name !== DELAYED);
    const first = hasReceipts || onlyPending ? [] : overdue;
    const others = byTime([...unread, ...due.filter((one) => !first.includes(one))]);
    const mayReplay = (id: bigint) => !hasReceipts && items.every(({ name }) => idOf(name) !== id);
    for (const { id, value, isUnread } of this.#taken([...first, ...others], mayReplay)) {
      const error = this.#pending(id)?.owner.name === DELAYED ? undefined : "the claim expired";
      if (!isUnread && this.#dies(id, this.#failed(id, value, error, true), deadLetter)) continue;
      const count = isUnread ? 1 : 1 + (this.#pending(id)?.count ?? 0);
      if (hasReceipts) this.#hide(id, CLAIMED, visibilityMs, count, revision);
      else if (this.#now.level < DEADLINES_FROM_LEVEL) this.#hide(id, "http", 0, count);
      else this.#hide(id, CLAIMED, visibilityMs, count, 2 ** 47 + visibilityMs);
      if (items.push({ name: textOfId(id), value, score: count }) === limit) break;
    }
    return { count: items.length > 0 ? revision : 0, items };
  }

  #promotes(given: bigint): boolean {
    const id = this.#stream.presentIdOf({ queue: "", firstId: given }) ?? given;
    const pending = this.#pending(id);
    if (pending?.owner.name !== DELAYED || pending.time <= this.#now.time) return false;
    this.#hide(id, DELAYED, 0, pending.count);
    return true;
  }

  #use(receipt: Receipt, change: Extract<PlainChange, { readonly receipts: unknown }>): boolean {
    const id = idOf(receipt.id);
    const pending = this.#pending(id);
    const value = this.#valueOf(id);
    if (pending?.receipt !== receipt.revision || value === undefined) return false;
    if (change.does === "acknowledge") this.#delete(id);
    else if (change.does === "renew")
      this.#hide(id, CLAIMED, change.visibilityMs, pending.count, pending.receipt);
    else if (change.does === "postpone")
      this.#hide(id, DELAYED, change.delayMs, Math.max(0, pending.count - 1));
    else {
      const error = change.does === "fail" ? change.error : undefined;
      const failed = this.#failed(id, value, error);
      if (this.#dies(id, this.#failed(id, value, error, true), change.deadLetter)) return true;
      this.#hide(id, DELAYED, change.delayMs, pending.count);
      if (error !== undefined) this.#stream.replace(id, failed);
    }
    return true;
  }

  /** Returns the entry with its new failure. No simulated job has such fields of its own. */
  #failed(id: bigint, value: string, error: string | undefined, dies = false): string {
    if (this.#now.level < FAILURES_FROM_LEVEL) return value;
    const [start = "", earlier] = value.split(packFields(["failure:firstId"]));
    const isNamed = dies && this.#now.level >= NAMES_FROM_LEVEL;
    const [bare = ""] = start.split(packFields(["failure:queue"]));
    const job = isNamed ? bare + packFields(["failure:queue", this.#name]) : start;
    const old = unpackFields(earlier ?? "");
    const fields = [
      ["failure:firstId", old[0] ?? `${id >> 64n}-${BigInt.asUintN(64, id)}`],
      ["failure:deliveries", `${this.#pending(id)?.count}`],
      ["failure:time", `${this.#now.wallMs}`],
      ["failure:error", error ?? old[6] ?? ""],
    ];
    return job + packFields(fields.flat());
  }

  *#taken(
    waiting: readonly Waiting[],
    mayReplay = (_id: bigint) => false,
  ): Iterable<Waiting & { readonly value: string }> {
    const group = this.#stream.group(GROUP);
    if (group?.isQueue !== true && group?.pending.length) this.#changed();
    for (const job of waiting) {
      const { id, isUnread } = job;
      const value = this.#valueOf(id);
      const pending = this.#pending(id);
      if (value === undefined) this.#delete(id);
      else if (!isUnread) yield { ...job, value };
      else if (pending?.owner.name === DELAYED && id > this.#changed().last) this.#skipDelayed();
      else if (id > this.#changed().last) {
        this.#changed().last = id;
        if (pending === undefined || (!hasDeadline(pending) && mayReplay(id)))
          yield { ...job, value };
      }
    }
  }

  #skipDelayed(): void {
    for (const { id } of this.#unread()) {
      if (this.#pending(id)?.owner.name !== DELAYED) return;
      this.#changed().last = id;
    }
  }

  #unread(): readonly Waiting[] {
    const { time, wallMs } = this.#now;
    return this.#stream.items
      .map(({ name }) => idOf(name))
      .filter((id) => id > (this.#stream.group(GROUP)?.last ?? 0n))
      .map((id) => ({
        id,
        since: Math.min(time, time - wallMs + Number(id >> 64n)),
        isUnread: true,
      }));
  }

  #due(idleMs: number): readonly Waiting[] {
    const all = (this.#stream.group(GROUP)?.pending ?? []).map(({ id, owner, time }) => {
      const rank = [CLAIMED, DELAYED].indexOf(owner.name);
      return { id, rank, since: rank === -1 ? time + idleMs : time, isUnread: false };
    });
    return byTime(
      all.filter(({ since }) => since <= this.#now.time).sort((a, b) => a.rank - b.rank),
    );
  }

  #dies(id: bigint, value: string, deadLetter: DeadLetter<string> | undefined): boolean {
    if ((this.#pending(id)?.count ?? 0) < (deadLetter?.maxDeliveries ?? Infinity)) return false;
    this.#move(id, value, true);
    return true;
  }

  #move(id: bigint, value: string, isDead: boolean): void {
    const isFirst = isDead && this.#now.level >= ORIGINS_FROM_LEVEL;
    const known = this.#stream.originOf(id) ?? (isFirst ? { queue: "", firstId: id } : undefined);
    const origin = known && { ...known, queue: known.queue || this.#name };
    this.#delete(id);
    this.moved.push({ value, origin, isDead });
  }

  #hide(id: bigint, consumer: string, forMs: number, count: number, receipt?: number): void {
    const group = this.#changed();
    const { time } = this.#now;
    give(group, {
      id,
      owner: consumerIn(group, consumer, time),
      time: time + forMs,
      count,
      receipt,
    });
  }

  #delete(id: bigint): void {
    const group = this.#changed();
    group.pending = group.pending.filter((one) => one.id !== id);
    this.#stream.do({ does: "delete", ids: [textOfId(id)] }, this.#now);
  }

  #pending(id: bigint): Group["pending"][number] | undefined {
    return this.#stream.group(GROUP)?.pending.find((one) => one.id === id);
  }

  #valueOf(id: bigint): string | undefined {
    return this.#stream.items.find(({ name }) => name === textOfId(id))?.value;
  }

  /** Any change creates the group. */
  #changed(): Group {
    this.#isChanged = true;
    const start = { after: textOfId(0n), read: undefined, makesStream: true };
    this.#stream.do({ does: "create-group", group: GROUP, ...start }, this.#now);
    return this.#stream.group(GROUP) ?? assert.fail("the group was created");
  }
}

function byTime(waiting: readonly Waiting[]): readonly Waiting[] {
  return [...waiting].sort((a, b) => a.since - b.since);
}
