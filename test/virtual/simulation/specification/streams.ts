/**
 * Streams and their groups as Redis documents them, implemented a second time: ids are numbers, and
 * everything is searched whenever it is asked for. Simulated clients stay below all limits.
 */
import { unreachable } from "../../../../raft/index.ts";
import type {
  NewId,
  StreamChange,
  StreamPart,
  StreamTime,
  Trim,
} from "../../../../server/kv/2-commands/command/stream-operation.ts";
import type { KvResult } from "../../../../server/kv/index.ts";
import { LEVEL_9 } from "../../../../server/kv/testing/levels.ts";

type Change = StreamChange<string>;
type OnGroup = Extract<Change, { readonly group: string }>;
type Of<Does extends Change["does"]> = Extract<Change, { readonly does: Does }>;
type Reason = Extract<KvResult, { readonly kind: "refused" }>["reason"];

/** Milliseconds times 2 ** 64, plus the number among those with the same milliseconds. */
type Id = bigint;

interface Entry {
  readonly origin?: PlainOrigin | undefined;
  readonly id: Id;
  readonly value: string;
}

interface Consumer {
  readonly name: string;
  /** Its place among all consumers that the group ever had, from 1. */
  readonly number: number;
  seenAt: number;
  /** When it last got a pending entry; undefined for never. */
  activeAt: number | undefined;
}

/** An entry that was delivered and not acknowledged. */
interface Pending {
  readonly id: Id;
  readonly owner: Consumer;
  readonly time: number;
  readonly count: number;
  readonly receipt?: number | undefined;
}

export interface Group {
  /** Set by the first operation on the queue that needs an index by time (queues.ts). */
  isQueue?: true;
  /** How far the last date of a job was taken to be ahead of cluster time (queues.ts). */
  dateOffsetMs?: number;
  /** The last entry that was delivered as a new one. */
  last: Id;
  consumers: readonly Consumer[];
  consumersMade: number;
  /** In the order of their ids. */
  pending: readonly Pending[];
}

/** As other collections have their elements. */
export interface Item {
  readonly name: string;
  readonly value: string;
  readonly score: number;
}

/** What a change did: whether the key counts as written, how many entries it concerned, which. */
export interface Done {
  readonly isChanged: boolean;
  readonly count: number;
  readonly items: readonly Item[];
}

const ID_BITS = 64n;
const ID_DIGITS = 32;
/** The score of an entry that no longer exists, and of the id where XAUTOCLAIM goes on. */
const GONE = 1;
const GOES_ON = 2;
/** XAUTOCLAIM looks at so many entries for each one that it may return. */
const ATTEMPTS = 10;
const NEVER = 2 ** 48 - 1;

export function idOf(text: string): Id {
  return BigInt(`0x${Buffer.from(text, "latin1").toString("hex")}`);
}

export function textOfId(id: Id): string {
  return Buffer.from(id.toString(16).padStart(ID_DIGITS, "0"), "hex").toString("latin1");
}

/** `queue` is empty while a job is in the queue to which it was added. */
export interface PlainOrigin {
  readonly queue: string;
  readonly firstId: Id;
}

export class PlainStream {
  #entries: readonly Entry[] = [];
  /** The highest id so far, also of entries that are gone. */
  #last: Id = 0n;
  readonly #groups = new Map<string, Group>();
  /** Below level 9, a consumer counts as active whenever it asks. */
  #isAskingActive = true;

  get items(): readonly Item[] {
    return this.#entries.map(({ id, value }) => ({ name: textOfId(id), value, score: 0 }));
  }

  get last(): Id {
    return this.#last;
  }

  replace(id: Id, value: string): void {
    this.#entries = this.#entries.map((entry) => (entry.id === id ? { ...entry, value } : entry));
  }

  originOf(id: Id): PlainOrigin | undefined {
    return this.#find(id)?.origin;
  }

  presentIdOf({ queue, firstId }: PlainOrigin): Id | undefined {
    return this.#entries.find(({ origin }) => origin?.queue === queue && origin.firstId === firstId)
      ?.id;
  }

  /** An earlier job with the same origin loses it. */
  setOrigin(id: Id, origin: PlainOrigin): void {
    const earlier = this.presentIdOf(origin);
    this.#entries = this.#entries.map((entry) => {
      if (entry.id === id) return { ...entry, origin };
      return entry.id === earlier ? { ...entry, origin: undefined } : entry;
    });
  }

  group(name: string): Group | undefined {
    return this.#groups.get(name);
  }

  /** How many records there are besides the entries. */
  get work(): number {
    const groups = [...this.#groups.values()];
    return groups.reduce(
      (sum, { consumers, pending, isQueue }) =>
        sum + 1 + 2 * consumers.length + (isQueue ? 3 : 2) * pending.length,
      2 * this.#entries.filter(({ origin }) => origin !== undefined).length,
    );
  }

  /** Returns why nothing is done, or what was. */
  do(change: Change, now: StreamTime, level = 0): Done | Reason {
    this.#isAskingActive = level < LEVEL_9;
    const done = this.#execute(change, now);
    this.releaseDeleted();
    return done;
  }

  /** Only a delayed job keeps its date. */
  pause(ms: number): void {
    for (const group of this.#groups.values()) {
      group.pending = group.pending.map((one) =>
        one.owner.name === "http:delayed" ? one : { ...one, time: one.time + ms },
      );
    }
  }

  /** A deleted job has no deadline. */
  releaseDeleted(): void {
    const group = this.#groups.get("workers");
    if (group?.isQueue) release(group, (one) => hasDeadline(one) && !this.#find(one.id));
  }

  #execute(change: Change, { time, wallMs }: StreamTime): Done | Reason {
    switch (change.does) {
      case "add":
        return this.#add(change, wallMs);
      case "trim":
        return counted(this.#trim(change.trim));
      case "delete": {
        const gone = new Set(change.ids.map(idOf));
        return counted(this.#keep(({ id }) => !gone.has(id)));
      }
      case "set-last": {
        const id = idOf(change.id);
        if (id < (this.#entries.at(-1)?.id ?? 0n)) return "out-of-range";
        this.#last = id;
        return { isChanged: true, count: 0, items: [] };
      }
      case "create-group": {
        if (this.#groups.has(change.group)) return counted(0);
        const last = change.after === undefined ? this.#last : idOf(change.after);
        this.#groups.set(change.group, { last, consumers: [], consumersMade: 0, pending: [] });
        return counted(1);
      }
      case "delete-group":
        return counted(this.#groups.delete(change.group) ? 1 : 0);
      default:
        return this.#inGroup(change, time);
    }
  }

  // ---- Entries ---------------------------------------------------------------------------------

  #add({ id: wanted, value, trim }: Of<"add">, wallMs: number): Done | Reason {
    const id = this.#nextId(wanted, wallMs);
    if (id <= this.#last) return "out-of-range";
    this.#entries = [...this.#entries, { id, value }];
    this.#last = id;
    if (trim !== undefined) this.#trim(trim);
    return listed([{ name: textOfId(id), value: "", score: 0 }]);
  }

  /** Without milliseconds of its own, an id is the time, or the one behind the last if higher. */
  #nextId(wanted: NewId, wallMs: number): Id {
    if (wanted.kind === "exact") return idOf(wanted.id);
    const first = wanted.kind === "now" ? BigInt(wallMs) << ID_BITS : idOf(wanted.id);
    const follows = this.#last + 1n;
    const isOfSameTime = follows >> ID_BITS === first >> ID_BITS;
    return wanted.kind === "now" || isOfSameTime ? highest(first, follows) : first;
  }

  #trim(trim: Trim): number {
    const surplus =
      trim.by === "length"
        ? Math.max(0, this.#entries.length - trim.length)
        : this.#entries.filter(({ id }) => id < idOf(trim.id)).length;
    const gone = new Set(this.#entries.slice(0, Math.min(surplus, trim.limit)));
    return this.#keep((entry) => !gone.has(entry));
  }

  /** Returns how many other entries there were. */
  #keep(isKept: (entry: Entry) => boolean): number {
    const before = this.#entries.length;
    this.#entries = this.#entries.filter(isKept);
    return before - this.#entries.length;
  }

  #find(id: Id): Entry | undefined {
    return this.#entries.find((entry) => entry.id === id);
  }

  // ---- Groups ----------------------------------------------------------------------------------

  #inGroup(
    change: Exclude<OnGroup, Of<"create-group" | "delete-group">>,
    now: number,
  ): Done | Reason {
    const group = this.#groups.get(change.group);
    if (group === undefined) return change.does === "acknowledge" ? counted(0) : "no-such-group";
    switch (change.does) {
      case "set-group":
        group.last = change.after === undefined ? this.#last : idOf(change.after);
        return counted(1);
      case "create-consumer": {
        const isNew = group.consumers.every(({ name }) => name !== change.consumer);
        if (isNew) consumerIn(group, change.consumer, now, this.#isAskingActive);
        return counted(isNew ? 1 : 0);
      }
      case "delete-consumer": {
        const owner = group.consumers.find(({ name }) => name === change.consumer);
        if (owner === undefined) return counted(0);
        group.consumers = group.consumers.filter((one) => one !== owner);
        return { ...counted(release(group, (one) => one.owner === owner)), isChanged: true };
      }
      case "acknowledge": {
        const ids = new Set(change.ids.map(idOf));
        return counted(release(group, ({ id }) => ids.has(id)));
      }
      case "deliver":
        return this.#deliver(group, change, now);
      case "deliver-again":
        return this.#deliverAgain(group, change, now);
      case "claim":
        return this.#claim(group, change, now);
      case "claim-idle":
        return this.#claimIdle(group, change, now);
      case "set-deadline":
      case "set-pending": {
        if (change.does === "set-deadline") group.isQueue = true;
        const id = idOf(change.id);
        const owner = consumerIn(group, change.consumer, now);
        give(group, {
          id,
          owner,
          time: "dueInMs" in change ? now + change.dueInMs : Math.max(0, now - change.idleMs),
          count: change.deliveries,
        });
        return counted(1);
      }
      case "set-date":
        throw new Error("only an import sets the date of a job");
      default:
        return unreachable(change);
    }
  }

  #deliver(group: Group, change: Of<"deliver">, now: number): Done {
    const owner = consumerIn(group, change.consumer, now, this.#isAskingActive);
    const entries: Entry[] = [];
    for (const { id, value } of this.#entries.filter((entry) => entry.id > group.last)) {
      if (entries.length === change.limit) break;
      const isSkipped = isAhead(group, id);
      group.last = id;
      if (isSkipped) continue;
      entries.push({ id, value });
      if (change.isForgotten) continue;
      owner.activeAt = now;
      give(group, { id, owner, time: now, count: 1 });
    }
    return listed(entries.map(({ id, value }) => ({ name: textOfId(id), value, score: 0 })));
  }

  #deliverAgain(group: Group, change: Of<"deliver-again">, now: number): Done {
    const owner = consumerIn(group, change.consumer, now, this.#isAskingActive);
    const own = group.pending.filter((one) => one.owner === owner && one.id > idOf(change.after));
    return listed(
      own.slice(0, change.limit).map(({ id, count }) => {
        // What no longer exists is not delivered.
        if (this.#find(id) !== undefined) give(group, { id, owner, time: now, count: count + 1 });
        return this.#shown(id);
      }),
    );
  }

  #claim(group: Group, change: Of<"claim">, now: number): Done {
    const { consumer, minIdleMs, idleMs, deliveries, isForced, onlyIds, last } = change;
    if (last !== undefined) group.last = highest(group.last, idOf(last));
    const items: Item[] = [];
    for (const id of change.ids.map(idOf)) {
      const before = group.pending.find((one) => one.id === id);
      if (this.#find(id) === undefined) release(group, (one) => one === before);
      else if (isAhead(group, id)) continue;
      else if (before === undefined ? isForced : now - before.time >= minIdleMs) {
        const owner = consumerIn(group, consumer, now);
        const count = deliveries ?? (before?.count ?? 1) + (onlyIds ? 0 : 1);
        give(group, { id, owner, time: Math.max(0, now - idleMs), count });
        items.push(this.#shown(id, onlyIds));
      }
    }
    return listed(items);
  }

  #claimIdle(group: Group, change: Of<"claim-idle">, now: number): Done {
    const { consumer, first, limit, minIdleMs, onlyIds } = change;
    const items: Item[] = [];
    const behind = group.pending.filter(({ id }) => id >= idOf(first));
    let next: Id = 0n;
    for (const [at, one] of behind.entries()) {
      const { id, time, count } = one;
      if (items.length === limit || at === limit * ATTEMPTS) {
        next = id;
        break;
      }
      const isGone = this.#find(id) === undefined;
      if (isGone) release(group, (other) => other === one);
      else if (now - time < minIdleMs || isAhead(group, id)) continue;
      else {
        const owner = consumerIn(group, consumer, now);
        give(group, { id, owner, time: now, count: count + (onlyIds ? 0 : 1) });
      }
      items.push(this.#shown(id, onlyIds));
    }
    const place = { name: textOfId(next), value: "", score: GOES_ON };
    return { ...listed(items), items: [...items, place] };
  }

  #shown(id: Id, onlyIds = false): Item {
    const entry = this.#find(id);
    const value = onlyIds ? "" : (entry?.value ?? "");
    return { name: textOfId(id), value, score: entry === undefined ? GONE : 0 };
  }

  // ---- Questions -------------------------------------------------------------------------------

  read(part: StreamPart<string>): readonly Item[] | Reason {
    if (part.part !== "pending" && part.part !== "consumers") {
      throw new Error("the simulated clients do not ask for this");
    }
    const group = this.#groups.get(part.group);
    if (group === undefined) return "no-such-group";
    if (part.part !== "pending") {
      const byName = [...group.consumers].sort((a, b) => (a.name < b.name ? -1 : 1));
      return byName.map((one) => {
        const count = group.pending.filter(({ owner }) => owner === one).length;
        const { name, number, seenAt, activeAt } = one;
        const active = activeAt === seenAt ? "" : numbers(0, 0, activeAt ?? NEVER).slice(-6);
        return { name, value: numbers(number, seenAt, count) + active, score: 0 };
      });
    }
    const { consumer, first, last, reverse, limit, until } = part;
    const found = group.pending.filter(
      ({ id, owner, time }) =>
        (consumer === undefined || owner.name === consumer) &&
        id >= idOf(first) &&
        id <= idOf(last) &&
        time <= until,
    );
    if (reverse) found.reverse();
    return found.slice(0, limit).map(({ id, owner, time, count }) => {
      const value = numbers(owner.number, time, count) + owner.name;
      return { name: textOfId(id), value, score: 0 };
    });
  }
}

/** Returns the consumer, which is created if there is none, and was seen now. */
export function consumerIn(group: Group, name: string, now: number, isActive = true): Consumer {
  const known = group.consumers.find((one) => one.name === name);
  if (known !== undefined) {
    known.seenAt = now;
    if (isActive) known.activeAt = now;
    return known;
  }
  group.consumersMade += 1;
  const activeAt = isActive ? now : undefined;
  const created = { name, number: group.consumersMade, seenAt: now, activeAt };
  group.consumers = [...group.consumers, created];
  return created;
}

/** Redis consumers get no job with a deadline that the group has not read. */
function isAhead({ isQueue, last, pending }: Group, id: Id): boolean {
  return isQueue === true && id > last && pending.some((one) => one.id === id && hasDeadline(one));
}

export function hasDeadline({ owner }: Pending): boolean {
  return owner.name === "http:claimed" || owner.name === "http:delayed";
}

/** Nobody else has the entry from now on. */
export function give(group: Group, given: Pending): void {
  const others = group.pending.filter(({ id }) => id !== given.id);
  group.pending = [...others, given].sort((a, b) => (a.id < b.id ? -1 : 1));
}

function release(group: Group, isReleased: (one: Pending) => boolean): number {
  const before = group.pending.length;
  group.pending = group.pending.filter((one) => !isReleased(one));
  return before - group.pending.length;
}

function highest(a: Id, b: Id): Id {
  return a > b ? a : b;
}

function counted(count: number): Done {
  return { isChanged: count > 0, count, items: [] };
}

/** What consumers ask for is a change, because the group notes when it has seen them. */
function listed(items: readonly Item[]): Done {
  return { isChanged: true, count: items.length, items };
}

/** In four, six and six bytes, the highest first. */
function numbers(one: number, two: number, three: number): string {
  const bytes = Buffer.alloc(16);
  bytes.writeUInt32BE(one, 0);
  bytes.writeUIntBE(two, 4, 6);
  bytes.writeUIntBE(three, 10, 6);
  return bytes.toString("latin1");
}
