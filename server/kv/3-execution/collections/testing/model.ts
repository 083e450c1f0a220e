/**
 * A reference model of collections, made of maps and arrays that are sorted on demand. The model
 * draws random operations, and computes the expected answer of each.
 */
import type { SeededRandom } from "../../../../../raft/index.ts";
import type { CollectionKind } from "../../../1-store/records/record.ts";
import type { ElementPick } from "../../../2-commands/command/collection-operation.ts";
import type { Operation } from "../../../2-commands/command/operation.ts";
import type { Element, OperationResult } from "../../../2-commands/results/result.ts";

export type Drawn = Operation<string>;

interface Member {
  value: string;
  score: number;
}

interface Modelled {
  readonly kind: CollectionKind | "value";
  readonly members: Map<string, Member>;
  /** Infinity for never. */
  endsAt: number;
}

const KEYS = ["a", "b", "c", "key\0", "key"];
const KINDS = ["hash", "set", "sorted-set"] as const;
const LONG = "x".repeat(950);
const NAMES = [
  "",
  "a",
  "aa",
  "b",
  "\0",
  "\xff",
  "\xff\xff",
  "10",
  "9",
  LONG,
  `${LONG.slice(0, 890)}y${LONG}`,
];
const SCORES = [0, -0, 1, -1, 1.5, 2, 10, Infinity, -Infinity, 1e-300, -1e300];

export class ModelledCollections {
  readonly #random: SeededRandom;
  readonly #keys = new Map<string, Modelled>();
  #now = 0;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  /** Advances the time, and removes expired keys. */
  wait(now: number): void {
    this.#now = now;
    for (const [key, { endsAt }] of this.#keys) if (endsAt <= now) this.#keys.delete(key);
  }

  /** Returns the elements of each collection, in order. */
  get all(): ReadonlyMap<string, { readonly kind: string; readonly elements: readonly Element[] }> {
    return new Map(
      [...this.#keys].map(([key, one]) => [key, { kind: one.kind, elements: sorted(one) }]),
    );
  }

  draw(): Drawn {
    const random = this.#random;
    const key = this.#one(KEYS);
    const of = this.#keys.get(key)?.kind ?? this.#one(KINDS);
    const isOther = of === "value" || random.below(20) === 0;
    const kind = isOther ? this.#one(KINDS) : of;
    switch (random.below(16)) {
      case 0:
        return { kind: "delete", key, condition: { kind: "none" }, wantPrevious: false };
      case 1: {
        const put = { kind: "put", key, value: "text", type: "text" } as const;
        const expiry = this.#one([{ kind: "none" }, { kind: "keep" }] as const);
        const condition = this.#one([{ kind: "none" }, { kind: "absent" }] as const);
        return { ...put, expiry, condition, wantPrevious: false };
      }
      case 2: {
        const how = this.#one(["copy", "rename"] as const);
        return { kind: how, key, to: this.#one(KEYS), isReplacing: random.below(2) === 0 };
      }
      case 3: {
        const expiry = { kind: "ttl", ttlMs: random.below(3) * 100 } as const;
        return { kind: "set-expiry", key, expiry, when: "always" };
      }
      case 4:
      case 5:
        return { kind: "take", key, of: kind, pick: this.#pick(), shows: "all" };
      case 6:
        return { kind: "take", key, of: kind, pick: this.#pick(), shows: "count" };
      case 7:
      case 8: {
        const wanted = this.#one([kind, kind, "members"] as const);
        return { kind: "elements", key, of: wanted, pick: this.#pick(), shows: "all" };
      }
      case 9:
        return this.#add(key, kind);
      default: {
        const elements = Array.from({ length: 1 + random.below(4) }, () => this.#element(kind));
        const when = this.#one(["always", "always", "absent", "present"] as const);
        const thans = kind === "sorted-set" ? (["any", "greater", "less"] as const) : ANY;
        const replaces = random.below(8) === 0;
        const than = this.#one(thans);
        return { kind: "set-elements", key, of: kind, elements, when, than, replaces };
      }
    }
  }

  /** Executes an operation; undefined if the answer is not modelled. */
  do(operation: Drawn): Partial<OperationResult> | undefined {
    switch (operation.kind) {
      case "delete":
        return { kind: "deleted", deleted: this.#keys.delete(operation.key) ? 1 : 0 };
      case "put": {
        const before = this.#keys.get(operation.key);
        if (operation.condition.kind === "absent" && before !== undefined) {
          return { kind: "condition-failed" };
        }
        const endsAt = operation.expiry.kind === "keep" ? (before?.endsAt ?? Infinity) : Infinity;
        this.#keys.set(operation.key, { kind: "value", members: new Map(), endsAt });
        return { kind: "put" };
      }
      case "copy":
      case "rename":
        return this.#copy(operation);
      case "set-expiry": {
        const found = this.#keys.get(operation.key);
        if (found === undefined) return { kind: "condition-failed" };
        const ttlMs = operation.expiry.kind === "ttl" ? operation.expiry.ttlMs : 0;
        if (ttlMs === 0) this.#keys.delete(operation.key);
        found.endsAt = this.#now + ttlMs;
        return { kind: "put" };
      }
      case "set-elements":
      case "add-to-element":
      case "take":
      case "elements":
        return this.#onCollection(operation);
      default:
        throw new Error(`${operation.kind} is not drawn`);
    }
  }

  #onCollection(
    operation: Extract<Drawn, { kind: "set-elements" | "add-to-element" | "take" | "elements" }>,
  ): Partial<OperationResult> {
    const { key, of } = operation;
    const kind = of === "members" ? "set" : of;
    if (operation.kind === "set-elements" && operation.replaces === true) this.#keys.delete(key);
    const found = this.#keys.get(key) ?? { kind, members: new Map(), endsAt: Infinity };
    const isScored = of === "members" && found.kind === "sorted-set";
    if (found.kind !== kind && !isScored) return { kind: "refused", reason: "wrong-type" };
    const { members } = found;
    const before = members.size;
    let result: Partial<OperationResult>;
    if (operation.kind === "set-elements") {
      let changed = 0;
      for (const element of operation.elements) {
        const { size } = members;
        const isChanged = isAllowed(operation, members, element) && write(found, element);
        if (isChanged && members.size === size) changed += 1;
      }
      const length = members.size;
      result = { kind: "changed", length, created: length - before, changed };
    } else if (operation.kind === "add-to-element") {
      result = addTo(found, operation);
    } else {
      // A name that is picked twice is removed only once.
      const isTaken = operation.kind === "take";
      const picked = pickedOf(found, operation.pick).map((one) =>
        one === undefined || (isTaken && !members.delete(one.name)) ? undefined : one,
      );
      const count = picked.filter((one) => one !== undefined).length;
      const items = operation.shows === "count" ? [] : picked;
      result = { kind: "elements", length: members.size, count, items, isMore: false };
    }
    if (members.size > 0) this.#keys.set(key, found);
    else this.#keys.delete(key);
    return result;
  }

  #copy({ kind, key, to, isReplacing }: Extract<Drawn, { kind: "copy" | "rename" }>) {
    const source = this.#keys.get(key);
    if (source === undefined) return { kind: "refused", reason: "no-such-key" } as const;
    if (this.#keys.has(to) && !isReplacing) return { kind: "condition-failed" } as const;
    if (kind === "rename") this.#keys.delete(key);
    const members = new Map([...source.members].map(([name, one]) => [name, { ...one }]));
    this.#keys.set(to, { ...source, members });
    return { kind: "put" } as const;
  }

  #add(key: string, kind: CollectionKind): Drawn {
    const by =
      kind === "sorted-set"
        ? ({ kind: "score", amount: this.#one([1, -2.5, 0, Infinity]) } as const)
        : ({ kind: "integer", amount: BigInt(this.#random.below(9)) } as const);
    const of = kind === "set" ? "hash" : kind;
    const name = this.#one(NAMES);
    return { kind: "add-to-element", key, of, name, by, when: "always", than: "any" };
  }

  #pick(): ElementPick<string> {
    const random = this.#random;
    const reverse = random.below(2) === 0;
    const slice = { reverse, offset: random.below(3), limit: this.#one([1, 3, 0xffff_ffff]) };
    const open = { isMinOpen: random.below(2) === 0, isMaxOpen: random.below(2) === 0 };
    switch (random.below(6)) {
      case 0:
        return { by: "rank", first: random.below(9) - 4, last: random.below(9) - 4, reverse };
      case 1:
        return { by: "after", name: this.#one([undefined, ...NAMES]), limit: 1 + random.below(4) };
      case 2: {
        const min = this.#one(SCORES);
        const max = this.#one(SCORES);
        return { by: "score", min, max, ...open, ...slice };
      }
      case 3: {
        const min = this.#one([undefined, ...NAMES]);
        const max = this.#one([undefined, ...NAMES]);
        return { by: "lex", min, max, ...open, ...slice };
      }
      default:
        return { by: "name", names: [this.#one(NAMES), this.#one(NAMES)] };
    }
  }

  #element(kind: CollectionKind): Element {
    const value = kind === "hash" ? this.#one(["", "7", "x", LONG]) : "";
    return { name: this.#one(NAMES), value, score: kind === "sorted-set" ? this.#one(SCORES) : 0 };
  }

  #one<Item>(items: readonly Item[]): Item {
    const item = items[this.#random.below(items.length)];
    if (items.length === 0) throw new Error("there is something to choose from");
    return item as Item;
  }
}

const ANY = ["any"] as const;

function write({ kind, members }: Modelled, { name, value, score }: Element): boolean {
  const before = members.get(name);
  const isSame = before !== undefined && (kind === "set" || before.score === score);
  if (isSame && kind !== "hash") return false;
  members.set(name, { value, score: score === 0 ? 0 : score });
  return true;
}

function isAllowed(
  { when, than }: Extract<Drawn, { kind: "set-elements" }>,
  members: ReadonlyMap<string, Member>,
  { name, score }: Element,
): boolean {
  const before = members.get(name);
  if (before === undefined) return when !== "present";
  if (when === "absent") return false;
  return than === "any" || (than === "greater" ? score > before.score : score < before.score);
}

function addTo(
  found: Modelled,
  { name, by }: Extract<Drawn, { kind: "add-to-element" }>,
): Partial<OperationResult> {
  const { members } = found;
  const before = members.get(name);
  let value = "";
  let score = 0;
  if (by.kind === "score") score = (before?.score ?? 0) + by.amount;
  else if (by.kind === "integer") {
    const text = before?.value ?? "0";
    if (!/^\d+$/u.test(text)) return { kind: "refused", reason: "not-a-number" };
    value = String(BigInt(text) + by.amount);
  }
  if (Number.isNaN(score)) return { kind: "refused", reason: "not-a-number" };
  write(found, { name, value, score });
  const items = [{ name, value, score }];
  return { kind: "elements", length: members.size, count: 1, items, isMore: false };
}

function sorted({ kind, members }: Modelled): readonly Element[] {
  const elements = [...members].map(([name, one]) => ({ name, ...one }));
  return elements.sort((a, b) => {
    if (kind === "sorted-set" && a.score !== b.score) return a.score < b.score ? -1 : 1;
    return a.name < b.name ? -1 : 1;
  });
}

function pickedOf(found: Modelled, pick: ElementPick<string>): readonly (Element | undefined)[] {
  const byRank = sorted(found);
  const byName = sorted({ ...found, kind: "set" });
  switch (pick.by) {
    case "name": {
      const picked = pick.names.map((name) => byRank.find((one) => one.name === name));
      return picked;
    }
    case "rank": {
      const ordered = pick.reverse ? [...byRank].reverse() : byRank;
      const from = pick.first < 0 ? ordered.length + pick.first : pick.first;
      const to = pick.last < 0 ? ordered.length + pick.last : pick.last;
      return ordered.filter((_one, rank) => rank >= from && rank <= to);
    }
    case "after": {
      const { name, limit } = pick;
      return byName.filter((one) => name === undefined || one.name > name).slice(0, limit);
    }
    case "random":
      throw new Error("nothing random is drawn");
    case "score": {
      const { min, max, isMinOpen, isMaxOpen } = pick;
      const within = byRank.filter(
        ({ score }) =>
          found.kind === "sorted-set" &&
          (isMinOpen ? score > min : score >= min) &&
          (isMaxOpen ? score < max : score <= max),
      );
      return sliceOf(within, pick);
    }
    case "lex": {
      const { min, max, isMinOpen, isMaxOpen } = pick;
      const within = byName.filter(
        ({ name }) =>
          (min === undefined || (isMinOpen ? name > min : name >= min)) &&
          (max === undefined || (isMaxOpen ? name < max : name <= max)),
      );
      return sliceOf(within, pick);
    }
  }
}

function sliceOf(
  elements: readonly Element[],
  { reverse, offset, limit }: Extract<ElementPick<string>, { by: "score" | "lex" }>,
): readonly Element[] {
  const ordered = reverse ? [...elements].reverse() : elements;
  return ordered.slice(offset, offset + limit);
}
