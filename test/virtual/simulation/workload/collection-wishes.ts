/**
 * Chooses requests on collections, which no other requests use:
 *
 * - "queue N": queues. Each item is pushed once, and popped or moved from the other end
 *   (judges/queues/queue-history.ts).
 * - "some hash N", "some set N" and so on: arbitrary operations, with deadlines.
 *
 * stream-wishes.ts has those on streams.
 */

import type { SeededRandom } from "../../../../raft/index.ts";
import type {
  ElementOf,
  ElementPick,
} from "../../../../server/kv/2-commands/command/collection-operation.ts";
import type { Operation, Transaction } from "../../../../server/kv/2-commands/command/operation.ts";
import { QueueDraws } from "../../../../server/kv/3-execution/queues/testing/queue-draws.ts";
import type { CollectionKind, KvResult } from "../../../../server/kv/index.ts";
import { LEVEL_7 } from "../../../../server/kv/testing/levels.ts";
import type { GroupHistory } from "../../../judges/queues/group-history.ts";
import type { Pop, QueueHistory } from "../../../judges/queues/queue-history.ts";
import { chance, pick } from "../environment/chance.ts";
import { StreamWishes } from "./stream-wishes.ts";
import { type KeyOf, keysOf } from "./wishes.ts";

const STREAMS_CHANCE = 0.4;
const JOB_QUEUES_CHANCE = 0.3;
const QUEUES = 2;
const KEYS = 2;
const NAMES = ["a", "b", "c", "d", "e"] as const;
const ITEMS = ["x", "y", "z"] as const;
const RANKS = [0, 1, 3, -1, -2] as const;
const TTL_MS_MAX = 3_000;
const FIRST = { by: "rank", first: 0, last: 0, reverse: false } as const;
const ALL = { by: "rank", first: 0, last: -1, reverse: false } as const;
const ANY = { when: "always", than: "any" } as const;

/** An operation, and what to do with its result; undefined if there is none. */
export interface CollectionWish {
  readonly operation: Operation<string>;
  readonly finish: (result: KvResult | undefined) => void;
}

/** What clients know of queues and streams. */
export interface Histories {
  readonly queues: QueueHistory;
  readonly groups: GroupHistory;
}

export class CollectionWishes {
  readonly #client: number;
  readonly #random: SeededRandom;
  readonly #queues: QueueHistory;
  readonly #streams: StreamWishes;
  readonly #jobs: QueueDraws;
  readonly #keyOf: KeyOf;
  #items = 0;

  constructor(
    client: number,
    random: SeededRandom,
    { queues, groups }: Histories,
    keyOf = keysOf({}),
  ) {
    this.#keyOf = keyOf;
    this.#client = client;
    this.#random = random;
    this.#queues = queues;
    this.#jobs = new QueueDraws(random);
    this.#streams = new StreamWishes(client, random, groups, keyOf);
  }

  draw(level: number): CollectionWish {
    if (level >= LEVEL_7 && chance(this.#random, JOB_QUEUES_CHANCE)) {
      const operation = this.#jobs.draw(level);
      return { operation, finish: (result) => this.#jobs.learn(operation, result) };
    }
    if (chance(this.#random, STREAMS_CHANCE)) return this.#streams.draw();
    const dice = this.#random.next();
    if (dice < 0.3) return this.#push();
    if (dice < 0.55) return this.#pop();
    return { operation: this.#anything(), finish: () => {} };
  }

  /** From feature level 8 on. */
  drawJobTransaction(): Transaction<string> {
    return this.#jobs.drawTransaction();
  }

  #push(): CollectionWish {
    const key = this.#queue();
    this.#items += 1;
    const item = `${this.#client}/${this.#items}`;
    this.#queues.push(key, item);
    return {
      operation: { kind: "push", key, end: "last", values: [item], onlyExisting: false },
      finish: (result) => {
        if (result?.kind === "changed") this.#queues.pushed(item);
      },
    };
  }

  #pop(): CollectionWish {
    const key = this.#queue();
    const pop: Pop = this.#queues.pop(key);
    return {
      operation: { kind: "take", key, of: "list", pick: FIRST, shows: "all" },
      finish: (result) => {
        // A repeated answer may lack the item, which is then unknown.
        if (result?.kind === "elements") this.#queues.answered(pop, result.items[0]?.value);
      },
    };
  }

  #queue(): string {
    return `queue ${this.#random.below(QUEUES)}`;
  }

  // ---- Arbitrary operations --------------------------------------------------------------------

  #anything(): Operation<string> {
    const random = this.#random;
    const kind = pick<CollectionKind>(random, ["hash", "set", "sorted-set", "list", "list"]);
    const key = this.#keyOf(`some ${kind} `, random.below(KEYS));
    if (chance(random, 0.05)) {
      return {
        kind: "delete",
        key,
        condition: { kind: "none" },
        wantPrevious: false,
        withCollections: true,
      };
    }
    if (chance(random, 0.1)) {
      const expiry = { kind: "ttl", ttlMs: 1 + random.below(TTL_MS_MAX) } as const;
      return { kind: "set-expiry", key, expiry, when: "always" };
    }
    if (kind === "list") return this.#onList(key);
    const elements = Array.from({ length: 1 + random.below(3) }, () => this.#element(kind));
    const when = pick(random, ["always", "always", "absent", "present"] as const);
    const isScored = kind === "sorted-set";
    const than = isScored ? pick(random, ["any", "greater", "less"] as const) : "any";
    const by = isScored
      ? ({ kind: "score", amount: pick(random, [1, -2.5]) } as const)
      : ({ kind: "integer", amount: 7n } as const);
    const of = kind;
    const name = pick(random, NAMES);
    const shows = pick(random, ["all", "count"] as const);
    const set = { kind: "set-elements", key, of, elements, when, than } as const;
    return pick<Operation<string>>(random, [
      set,
      set,
      set,
      { kind: "elements", key, of, pick: ALL, shows: "all" },
      { kind: "take", key, of, pick: this.#pick(), shows },
      kind === "set" ? set : { kind: "add-to-element", key, of, name, by, ...ANY },
    ]);
  }

  #onList(key: string): Operation<string> {
    const random = this.#random;
    const value = pick(random, ITEMS);
    const pivot = pick(random, ITEMS);
    const from = this.#end();
    const end = this.#end();
    const to = this.#keyOf("some list ", random.below(KEYS));
    const values = Array.from({ length: 1 + random.below(4) }, () => pick(random, ITEMS));
    const push = { kind: "push", key, end, values, onlyExisting: chance(random, 0.2) } as const;
    return pick<Operation<string>>(random, [
      push,
      push,
      push,
      { kind: "elements", key, of: "list", pick: ALL, shows: "all" },
      { kind: "take", key, of: "list", pick: this.#ranks(), shows: "all" },
      { kind: "move-item", key, from, to, end },
      { kind: "set-item", key, rank: pick(random, RANKS), value },
      { kind: "insert-item", key, pivot, value, isBefore: end === "first" },
      { kind: "remove-items", key, value, count: pick(random, [0, 1, -2]) },
      { kind: "trim", key, first: pick(random, [0, 0, 1, -9]), last: pick(random, [-1, -2, 8]) },
    ]);
  }

  #element(kind: CollectionKind): ElementOf<string> {
    const random = this.#random;
    const value = kind === "hash" ? `${random.below(9)}` : "";
    return { name: pick(random, NAMES), value, score: kind === "sorted-set" ? random.below(9) : 0 };
  }

  #pick(): ElementPick<string> {
    if (chance(this.#random, 0.5)) return this.#ranks();
    return { by: "name", names: [pick(this.#random, NAMES)] };
  }

  #ranks(): ElementPick<string> {
    const first = pick(this.#random, RANKS);
    const last = pick(this.#random, RANKS);
    return { by: "rank", first, last, reverse: chance(this.#random, 0.3) };
  }

  #end(): "first" | "last" {
    return pick(this.#random, ["first", "last"] as const);
  }
}
