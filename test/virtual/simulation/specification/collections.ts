/**
 * Hashes, sets, sorted sets and lists, implemented a second time with arrays that are searched and
 * sorted whenever something is asked. Simulated clients stay below all limits. What streams have
 * besides is in streams.ts, and the deadlines of fields are in fields.ts.
 */
import { unreachable } from "../../../../raft/index.ts";
import type {
  AddToElementOperation,
  ElementPick,
  SetElementsOperation,
} from "../../../../server/kv/2-commands/command/collection-operation.ts";
import type { FieldOperation } from "../../../../server/kv/2-commands/command/field-operation.ts";
import type {
  AcknowledgeJobOperation,
  JobOperation,
} from "../../../../server/kv/2-commands/command/job-operation.ts";
import type { Operation } from "../../../../server/kv/2-commands/command/operation.ts";
import { targetOf } from "../../../../server/kv/2-commands/command/queue-operation.ts";
import type {
  ChangeStreamOperation,
  ReadStreamOperation,
  StreamOperation,
  StreamTime,
} from "../../../../server/kv/2-commands/command/stream-operation.ts";
import {
  type CollectionKind,
  databaseOf,
  type KvResult,
  nameOf,
} from "../../../../server/kv/index.ts";
import { LEVEL_12 } from "../../../../server/kv/testing/levels.ts";
import { require } from "../checks/violation.ts";
import { Tally } from "../tally.ts";
import { byName, expireFields, expiring, setFields } from "./fields.ts";
import { HashHistory } from "./hash-history.ts";
import { type PlainChange, PlainQueue, type QueueMoment } from "./queues.ts";
import { PlainStream } from "./streams.ts";
import type { Versions } from "./versions.ts";

type OnCollection = Extract<
  Operation<string>,
  {
    readonly kind:
      | "elements"
      | "rank"
      | "set-elements"
      | "add-to-element"
      | "take"
      | "push"
      | "move-item"
      | "set-item"
      | "insert-item"
      | "remove-items"
      | "trim";
  }
>;
type Result = Extract<KvResult, { readonly kind: "elements" | "changed" | "refused" }>;
type Reason = Extract<KvResult, { readonly kind: "refused" }>["reason"];

interface Element {
  readonly name: string;
  readonly value: string;
  readonly score: number;
}

interface Collection {
  readonly kind: CollectionKind;
  /** In the order of the list; any order otherwise. */
  readonly elements: readonly Element[];
  readonly stream?: PlainStream | undefined;
  /** What its elements need in a snapshot, at most. */
  readonly weight?: number;
  /** 0 for never. */
  readonly expiresAt: number;
  readonly revision?: number;
  readonly createRevision: number;
  readonly version: number;
}

/** The most that a snapshot needs for a version of a collection, for an element, and for others. */
const VERSION_BYTES = 200;
const ELEMENT_BYTES = 160;
const WORK_BYTES = 140;
/** What a hash whose fields expire uses of the removals of an entry, beside those fields. */
const REMOVALS_PER_HEAD = 2;
const NOTHING = { elements: [], expiresAt: 0, createRevision: 0, version: 0 } as const;

export class PlainCollections {
  readonly hashes = new HashHistory();
  /** What has happened to fields with deadlines. */
  readonly tally = new Tally();
  readonly #versions: Versions;
  readonly #all = new Map<string, Collection>();
  #pausedMs = 0;
  #writtenBytes = 0;

  constructor(versions: Versions) {
    this.#versions = versions;
  }

  /** No snapshot needs more for all versions of all collections. */
  get writtenBytes(): number {
    return this.#writtenBytes;
  }

  has(key: string): boolean {
    return this.#all.has(key);
  }

  revisionOf(key: string): number | undefined {
    return this.#all.get(key)?.revision;
  }

  createdAt(key: string): number | undefined {
    return this.#all.get(key)?.createRevision;
  }

  /** The earliest deadline of a collection or a field; infinity if there is none. */
  get nextDeadline(): number {
    return Math.min(...[...this.#all.values()].map(earliestOf));
  }

  /**
   * Removes the collections and fields that are due at this stamp: by database, and then by the
   * earliest deadline of each collection. `left` is what remains of the `countMax` removals.
   */
  expire(time: number, revision: number, countMax: number, sparesFields = false) {
    const due = [...this.#all].filter(([, one]) => earliestOf(one) <= time);
    due.sort(
      ([a, one], [b, other]) =>
        databaseOf(a) - databaseOf(b) || earliestOf(one) - earliestOf(other) || (a < b ? -1 : 1),
    );
    const done = { collections: 0, fields: 0, left: countMax };
    for (const [key, found] of due) {
      if (done.left <= 0) break;
      if (found.expiresAt !== 0 && found.expiresAt <= time) {
        if (deadlinesOf(found).length > 0) this.tally.count("fields: their hash expired");
        this.remove(key, revision);
        done.collections += 1;
        done.left -= 1;
      } else if (sparesFields) this.tally.count("fields: spared before effects");
      else {
        const count = this.#expireFields(key, found, time, done.left, revision);
        done.fields += count;
        done.left -= count + REMOVALS_PER_HEAD;
      }
    }
    return done;
  }

  #expireFields(key: string, found: Collection, time: number, most: number, revision: number) {
    const due = deadlinesOf(found).filter(({ score }) => score <= time);
    const gone = new Set(due.slice(0, most));
    const elements = found.elements.filter((one) => !gone.has(one));
    this.#put(key, { ...found, elements }, revision);
    this.tally.count("fields: expired", gone.size);
    if (elements.length === 0) this.tally.count("fields: the last one ended its hash");
    return gone.size;
  }

  /** The keys that are due, or have a due field. */
  dueKeys(time: number): readonly string[] {
    return [...this.#all].flatMap(([key, one]) => (earliestOf(one) <= time ? [key] : []));
  }

  /** Removes a collection that has ended, or else the due fields that are meant. See due.ts. */
  removeDue(key: string, isMeant: (name: string) => boolean, time: number, revision: number) {
    const found = this.#all.get(key);
    if (found === undefined || earliestOf(found) > time) return 0;
    const due = deadlinesOf(found).filter(({ score }) => score <= time);
    if ((found.expiresAt || Infinity) <= time || due.length === found.elements.length) {
      this.remove(key, revision);
      return 1;
    }
    const gone = new Set(due.filter(({ name }) => isMeant(name)));
    const elements = found.elements.filter((one) => !gone.has(one));
    if (gone.size > 0) this.#put(key, { ...found, elements }, revision);
    return gone.size;
  }

  remove(key: string, revision: number): void {
    if (this.#all.get(key)?.kind === "hash") this.hashes.note(key, [], revision);
    this.#all.delete(key);
    this.#advance(key, revision);
  }

  /** Sets when an existing collection expires. */
  endAt(
    key: string,
    expiresAt: number,
    revision: number,
  ): Extract<KvResult, { readonly kind: "put" }> {
    const found = this.#all.get(key);
    if (found === undefined) throw new Error("only a collection that exists expires");
    this.#all.set(key, { ...found, expiresAt, revision });
    this.#advance(key, revision);
    const { createRevision, version } = found;
    return { kind: "put", revision, createRevision, version };
  }

  /** Replaces `to` by an existing collection, with its own deadline and those of its fields. */
  copy(
    kind: "copy" | "rename",
    key: string,
    to: string,
    revision: number,
  ): Extract<KvResult, { readonly kind: "put" }> {
    const found = this.#all.get(key);
    if (found === undefined) throw new Error("only a collection that exists is copied");
    const { createRevision, version } = found;
    if (key === to) {
      return { kind: "put", revision: this.#versions.revision, createRevision, version };
    }
    if (deadlinesOf(found).length > 0) this.tally.count(`fields: deadlines in a ${kind}`);
    this.remove(to, revision);
    if (kind === "rename") this.remove(key, revision);
    this.#put(to, { ...found, createRevision: 0, version: 0, revision: 0 }, revision);
    return { kind: "put", revision, createRevision: revision, version: 1 };
  }

  /** The keys of these operations never have another type. */
  doOnFields(
    operation: FieldOperation<string>,
    revision: number,
    { time: now, level }: { readonly time: number; readonly level: number },
  ): Result {
    require(level >= LEVEL_12, () => `the log has ${operation.kind} at level ${level}`);
    const { key } = operation;
    const isSet = operation.kind === "set-fields";
    if (isSet && operation.replaces && this.has(key)) this.remove(key, revision);
    const found: Collection = this.#all.get(key) ?? { kind: "hash", ...NOTHING };
    const { fields, changes, result } = isSet
      ? setFields(found.elements, operation, now)
      : expireFields(found.elements, operation, now);
    const isVersion = changes === "fields";
    if (changes !== "nothing") this.#put(key, { ...found, elements: fields }, revision, isVersion);
    return result;
  }

  do(operation: OnCollection, revision: number): Result {
    if (operation.kind === "rank") {
      throw new Error("the simulated clients do not ask for this");
    }
    const kind = "of" in operation ? operation.of : "list";
    if (kind === "members") throw new Error("the simulated clients name the kind");
    const found = this.#all.get(operation.key) ?? { kind, ...NOTHING };
    if (found.kind !== kind) return refused("wrong-type");
    switch (operation.kind) {
      case "elements":
      case "take":
        return this.#read(operation, found, revision);
      case "set-elements":
        return this.#set(operation, found, revision);
      case "add-to-element":
        return this.#add(operation, found, revision);
      case "push":
      case "set-item":
      case "insert-item":
        return this.#write(operation, found, revision);
      case "move-item":
        return this.#move(operation, found, revision);
      case "remove-items": {
        const { value, count } = operation;
        const equal = found.elements.filter((one) => one.value === value);
        const gone = count === 0 ? equal : count > 0 ? equal.slice(0, count) : equal.slice(count);
        const left = found.elements.filter((one) => !gone.includes(one));
        return this.#keep(operation.key, found, left, revision);
      }
      case "trim": {
        const { first, last } = operation;
        return this.#keep(operation.key, found, between(found.elements, first, last), revision);
      }
      default:
        return unreachable(operation);
    }
  }

  pause(ms: number): void {
    this.#pausedMs += ms;
    for (const { stream } of this.#all.values()) stream?.pause(ms);
  }

  doOnStream(
    operation: StreamOperation<string>,
    revision: number,
    now: StreamTime,
    level: number,
  ): Result {
    const found = this.#all.get(operation.key);
    if (found !== undefined && found.stream === undefined) return refused("wrong-type");
    return operation.kind === "change-stream"
      ? this.#changeStream(operation, found, revision, this.#timeOf(operation.at) ?? now, level)
      : readStream(operation, found);
  }

  /** The keys of the simulated queues never have another type. */
  isLost({ key, receipt }: AcknowledgeJobOperation<string>, now: QueueMoment): boolean {
    const stream = this.#all.get(key)?.stream;
    return stream === undefined || !new PlainQueue(stream, now).holds(receipt);
  }

  doOnJob(operation: JobOperation<string>, revision: number, now: QueueMoment): Result {
    const { key } = operation;
    if (operation.kind === "acknowledge-job") {
      if (this.isLost(operation, now)) return refused("claim-lost");
      const change = { does: "acknowledge", receipts: [operation.receipt] } as const;
      return this.doOnQueue({ key, change }, revision, now);
    }
    const { value, delayMs, atMs } = operation;
    const change: PlainChange = { does: "append", value, delayMs, atMs };
    const result = this.doOnQueue({ key, change }, revision, now);
    if (result.kind !== "elements") return result;
    return { ...result, items: result.items.map((job) => job && { ...job, value: "added" }) };
  }

  doOnQueue(
    { key, change }: { readonly key: string; readonly change: PlainChange },
    revision: number,
    now: QueueMoment,
  ): Result {
    const open = (name: string) => {
      const before: Collection = this.#all.get(name) ?? { kind: "stream", ...NOTHING };
      const stream = before.stream ?? new PlainStream();
      const save = () => this.#put(name, { ...before, stream, elements: stream.items }, revision);
      return { stream, queue: new PlainQueue(stream, now, nameOf(name)), save };
    };
    const { stream, queue, save } = open(key);
    const { isChanged, items, count } = queue.do(change, revision);
    if (isChanged) save();
    const to = change.does === "append" ? undefined : targetOf(change);
    if (to !== undefined && queue.moved.length > 0) {
      const target = open(to);
      for (const job of queue.moved) target.queue.receive(job);
      target.save();
    }
    return { ...elementsResult(stream.items.length, items), count };
  }

  /** Counts a change of a collection whose contents are judged elsewhere (lanes.ts). */
  noteJudged(key: string, revision: number, bytes: number): void {
    this.#advance(key, revision);
    this.#writtenBytes += bytes;
  }

  /** The effects of a script name its uptime. */
  #timeOf(at: StreamTime | undefined): StreamTime | undefined {
    return at && { ...at, time: at.time + this.#pausedMs };
  }

  #changeStream(
    { key, change }: ChangeStreamOperation<string>,
    found: Collection | undefined,
    revision: number,
    now: StreamTime,
    level: number,
  ): Result {
    const isCreating =
      (change.does === "add" && !change.onlyExisting) ||
      (change.does === "create-group" && change.makesStream);
    if (found === undefined && !isCreating) {
      const isFine = ["add", "trim", "delete", "acknowledge"].includes(change.does);
      return isFine ? elementsResult(0, []) : refused("no-such-key");
    }
    const stream = found?.stream ?? new PlainStream();
    const done = stream.do(change, now, level);
    if (typeof done === "string") return refused(done);
    const elements = stream.items;
    if (done.isChanged) {
      const before = found ?? { kind: "stream", ...NOTHING };
      this.#put(key, { ...before, stream, elements }, revision);
    }
    return { ...elementsResult(elements.length, done.items), count: done.count };
  }

  #read(
    operation: Extract<OnCollection, { readonly kind: "elements" | "take" }>,
    found: Collection,
    revision: number,
  ): Result {
    const picked = pickedOf(found, operation.pick);
    const isTaking = operation.kind === "take";
    const present = picked.filter((one) => one !== undefined);
    const count = isTaking ? new Set(present).size : present.length;
    const left = found.elements.filter((one) => !isTaking || !picked.includes(one));
    if (isTaking && count > 0) this.#put(operation.key, { ...found, elements: left }, revision);
    const { shows, pick } = operation;
    // A name that is given twice finds its element only once.
    const isGone = (one: Element, at: number): boolean =>
      isTaking && pick.by === "name" && picked.indexOf(one) < at;
    const items = (shows === "count" ? [] : picked).map((one, at) => {
      if (one === undefined || isGone(one, at)) return undefined;
      return shows === "names" ? { ...one, value: "" } : one;
    });
    return { kind: "elements", length: left.length, count, items, isMore: false };
  }

  #write(
    operation: Extract<OnCollection, { readonly kind: "push" | "set-item" | "insert-item" }>,
    found: Collection,
    revision: number,
  ): Result {
    const elements = [...found.elements];
    const before = elements.length;
    if (operation.kind === "push") {
      const { end, values, onlyExisting } = operation;
      const added = onlyExisting && before === 0 ? [] : values.map(itemOf);
      if (end === "last") elements.push(...added);
      else elements.unshift(...added.reverse());
    } else if (operation.kind === "insert-item") {
      const { pivot, value, isBefore } = operation;
      const at = elements.findIndex((one) => one.value === pivot);
      if (at !== -1) elements.splice(isBefore ? at : at + 1, 0, itemOf(value));
    } else {
      const { rank, value } = operation;
      const at = rank < 0 ? before + rank : rank;
      if (before === 0) return refused("no-such-key");
      if (at < 0 || at >= before) return refused("out-of-range");
      elements[at] = itemOf(value);
    }
    const created = elements.length - before;
    const changed = operation.kind === "set-item" ? 1 : 0;
    if (created + changed > 0) this.#put(operation.key, { ...found, elements }, revision);
    return { kind: "changed", length: elements.length, created, changed };
  }

  #move(
    { key, from, to, end }: Extract<OnCollection, { readonly kind: "move-item" }>,
    found: Collection,
    revision: number,
  ): Result {
    const moved = found.elements.at(from === "first" ? 0 : -1);
    if (moved === undefined) return elementsResult(0, []);
    const left = found.elements.filter((one) => one !== moved);
    const target = this.#all.get(to) ?? { kind: "list", ...NOTHING };
    const others = key === to ? left : target.elements;
    const elements = end === "last" ? [...others, moved] : [moved, ...others];
    if (key !== to) this.#put(key, { ...found, elements: left }, revision);
    this.#put(to, { ...target, elements }, revision);
    return elementsResult(key === to ? elements.length : left.length, [moved]);
  }

  /** Removes all other elements, and says how many they were. */
  #keep(key: string, found: Collection, left: readonly Element[], revision: number): Result {
    const count = found.elements.length - left.length;
    if (count > 0) this.#put(key, { ...found, elements: left }, revision);
    return { ...elementsResult(left.length, []), count };
  }

  #set(operation: SetElementsOperation<string>, found: Collection, revision: number): Result {
    const { key, of, when, than } = operation;
    const elements = [...found.elements];
    let created = 0;
    let changed = 0;
    for (const element of operation.elements) {
      const at = elements.findIndex(({ name }) => name === element.name);
      const before = elements[at];
      if (before === undefined) {
        if (when === "present") continue;
        created += 1;
        elements.push(element);
        continue;
      }
      const isGrown = than === "greater" && element.score > before.score;
      const isAllowed =
        than === "any" || isGrown || (than === "less" && element.score < before.score);
      const isSame = of === "set" || (of === "sorted-set" && element.score === before.score);
      if (when === "absent" || !isAllowed || isSame) continue;
      changed += 1;
      elements[at] = element;
    }
    if (created + changed > 0) this.#put(key, { ...found, elements }, revision);
    return { kind: "changed", length: elements.length, created, changed };
  }

  #add(
    { key, name, by }: AddToElementOperation<string>,
    found: Collection,
    revision: number,
  ): Result {
    const before = found.elements.find((one) => one.name === name);
    if (by.kind === "decimal") throw new Error("the simulated clients add whole numbers");
    const isScore = by.kind === "score";
    const value = isScore ? "" : String(BigInt(before?.value ?? "0") + by.amount);
    const score = isScore ? (before?.score ?? 0) + by.amount : 0;
    const sum = { name, value, score };
    const others = found.elements.filter((one) => one !== before);
    // A score that stays the same is no change.
    const isSame = isScore && before?.score === score;
    // A field keeps its deadline.
    const kept = isScore ? sum : { ...sum, score: before?.score ?? 0 };
    if (!isSame) this.#put(key, { ...found, elements: [...others, kept] }, revision);
    return elementsResult(others.length + 1, [sum]);
  }

  /** Only a stream exists without elements. All changes at one revision are one version. */
  #put(key: string, collection: Collection, revision: number, isVersion = true): void {
    this.#advance(key, revision);
    if (collection.kind === "hash") this.hashes.note(key, collection.elements, revision);
    const weight = weightOf(collection);
    this.#writtenBytes += Math.max(0, weight - (this.#all.get(key)?.weight ?? 0));
    if (collection.elements.length === 0 && collection.stream === undefined) {
      this.#all.delete(key);
      return;
    }
    const createRevision = collection.createRevision || revision;
    const version = collection.version + (isVersion && collection.revision !== revision ? 1 : 0);
    this.#all.set(key, { ...collection, revision, createRevision, version, weight });
  }

  #advance(key: string, revision: number): void {
    this.#versions.advance(revision);
    this.#writtenBytes += key.length + VERSION_BYTES;
  }
}

function deadlinesOf({ kind, elements }: Collection): readonly Element[] {
  return kind === "hash" ? expiring(elements) : [];
}

function earliestOf(collection: Collection): number {
  return Math.min(collection.expiresAt || Infinity, deadlinesOf(collection)[0]?.score ?? Infinity);
}

/** A deadline weighs as much as two more elements. */
function weightOf(collection: Collection): number {
  const { stream } = collection;
  const deadlines = deadlinesOf(collection);
  const elements = [...collection.elements, ...deadlines, ...deadlines];
  const texts = elements.reduce((sum, { name, value }) => sum + 2 * name.length + value.length, 0);
  return texts + elements.length * ELEMENT_BYTES + (stream?.work ?? 0) * WORK_BYTES;
}

function readStream({ part }: ReadStreamOperation<string>, found: Collection | undefined): Result {
  if (found?.stream === undefined) return refused("no-such-key");
  const items = found.stream.read(part);
  return typeof items === "string" ? refused(items) : elementsResult(found.elements.length, items);
}

function refused(reason: Reason): Result {
  return { kind: "refused", reason, at: 0 };
}

function elementsResult(
  length: number,
  items: readonly Element[],
): Extract<KvResult, { readonly kind: "elements" }> {
  return { kind: "elements", length, count: items.length, items, isMore: false };
}

/** A new object for each, so that equal items of a list differ. */
function itemOf(value: string): Element {
  return { name: "", value, score: 0 };
}

function pickedOf(
  { kind, elements }: Collection,
  pick: ElementPick<string>,
): readonly (Element | undefined)[] {
  if (pick.by === "name") {
    return pick.names.map((wanted) => elements.find(({ name }) => name === wanted));
  }
  if (pick.by === "lex" && kind === "stream") return entriesBetween(elements, pick);
  if (pick.by !== "rank") throw new Error("the simulated clients pick by name and by rank");
  const order = kind === "hash" ? byName : compare;
  const ordered = kind === "list" ? [...elements] : [...elements].sort(order);
  if (pick.reverse) ordered.reverse();
  return between(ordered, pick.first, pick.last);
}

function entriesBetween(
  entries: readonly Element[],
  pick: Extract<ElementPick<string>, { readonly by: "lex" }>,
): readonly Element[] {
  const { min = "", max = "\xff".repeat(16), reverse, limit } = pick;
  const found = entries.filter(({ name }) => name >= min && name <= max);
  return (reverse ? found.reverse() : found).slice(0, limit);
}

function compare(a: Element, b: Element): number {
  return a.score - b.score || (a.name < b.name ? -1 : 1);
}

/** Negative ranks count from the end. Both ends belong to it. */
function between<Item>(items: readonly Item[], first: number, last: number): readonly Item[] {
  const from = Math.max(0, first < 0 ? items.length + first : first);
  const to = (last < 0 ? items.length + last : last) + 1;
  return items.slice(from, Math.max(from, to));
}
