/** Chooses the writes and queries of the client with indexes. Few values make many conflicts. */
import type { IndexDefinition, IndexValue } from "../../../../clients/contract.ts";
import type { SeededRandom } from "../../../../raft/index.ts";
import type { NestedOperation } from "../../../../server/kv/2-commands/command/nested-transaction.ts";
import type { Expiry } from "../../../../server/kv/2-commands/command/operation.ts";
import { keyIn, type Operation } from "../../../../server/kv/index.ts";
import { chance, pick } from "../environment/chance.ts";
import type { Intent } from "./operation.ts";

export const DEFINITIONS = {
  byMail: { prefix: "item ", on: ["mail"], unique: true, optional: false },
  byPair: { prefix: "item b", on: ["group", "tag"], unique: true, optional: true },
  byRank: { prefix: "item ", on: ["group", "rank"], unique: false, optional: false },
  byTag: { prefix: "item ", on: ["tag"], unique: false, optional: true },
} as const satisfies Record<string, IndexDefinition>;

export type IndexName = keyof typeof DEFINITIONS;
export const INDEX_NAMES: readonly [IndexName, ...IndexName[]] = [
  "byMail",
  "byPair",
  "byRank",
  "byTag",
];

export interface Query {
  readonly equal: readonly IndexValue[];
  readonly start?: NonNullable<IndexValue>;
  readonly end?: NonNullable<IndexValue>;
  readonly reverse?: boolean;
  readonly limit?: number;
  readonly count?: boolean;
}

/** As JSON. Some are equal in two spellings, and UTF-16 would sort the last two the other way. */
const SCALARS = [
  "null",
  "false",
  "true",
  "-9007199254740991",
  "-1.5",
  "-0",
  "0",
  "1",
  "1.0",
  "10",
  '""',
  '"1"',
  '"a"',
  '"a\\u0000"',
  '"a\\u0000\\u0001"',
  '"ab"',
  '"\\uffff"',
  '"\\ud83d\\ude00"',
] as const;
const GROUPS = ['"a"', '"a\\u0000"', "0"] as const;
const UNINDEXABLE = ["[]", "{}", '"\\ud800"', "9007199254740992", `"${"x".repeat(901)}"`] as const;
/** Some ids are the beginnings of others, and "b" is empty for the index with that prefix. */
const IDS = ["a", "a0", "a00", "a1", "a2", "a3", "b", "b0", "b00", "b1", "b2", "b3"] as const;
/** More than an entry removes with three indexes, and fewer than would defer a command. */
const CROWD = 200;
export const CROWD_TTL_MS = 200;
/** No other client grants this lease. */
const LEASE = 159;
const ALWAYS = { condition: { kind: "none" }, wantPrevious: false } as const;
const ENDLESS: Expiry = { kind: "none" };

export class IndexWishes {
  readonly database: number;
  readonly #random: SeededRandom;
  readonly #peek: (key: string) => string | undefined;

  /** `peek` looks into the specification, so that swaps need no reads. */
  constructor(database: number, random: SeededRandom, peek: (key: string) => string | undefined) {
    this.database = database;
    this.#random = random;
    this.#peek = peek;
  }

  write(): Intent {
    const random = this.#random;
    const dice = random.below(20);
    const key = this.#key();
    if (dice < 4) {
      const condition = { kind: pick(random, ["none", "none", "absent"] as const) };
      const value = this.#item(key);
      return {
        kind: "put",
        key,
        value,
        type: "json",
        condition,
        wantPrevious: false,
        stamp: undefined,
      };
    }
    if (dice < 10) return alone(put(key, this.#item(key), this.#expiry()));
    if (dice < 14) return this.#transaction(key);
    if (dice < 15) return alone(this.#removal(key));
    if (dice < 17) return this.#ofRedis();
    if (dice < 18) return this.database === 0 ? this.#ofEtcd(key) : this.#ofRedis();
    const grant = { kind: "grant", lease: LEASE, ttlMs: 100 + random.below(600) } as const;
    return {
      kind: "lease",
      request: chance(random, 0.85) ? grant : { kind: "revoke", lease: LEASE },
    };
  }

  /** Returns items that expire at one moment, so that some stay in the state while they are due. */
  crowd(): Intent {
    const expiry = { kind: "ttl", ttlMs: CROWD_TTL_MS } as const;
    const puts = Array.from({ length: CROWD }, (_, at) =>
      put(this.#key(`b${CROWD + at}`), `{"mail":${CROWD + at},"group":0,"rank":0}`, expiry),
    );
    return transactionOf(puts);
  }

  /** Returns a put with the unique value of one of the items that are removed last. */
  heir(): Intent {
    const mail = 2 * CROWD - 1 - this.#random.below(10);
    return alone(put(this.#key(), `{"mail":${mail},"group":0,"rank":0}`, ENDLESS));
  }

  removalOf(names: readonly string[]): Intent {
    return transactionOf(names.map((name) => removal(keyIn(this.database, name))));
  }

  query(name: IndexName): Query {
    const random = this.#random;
    const { on } = DEFINITIONS[name];
    const fields = on.slice(0, pick(random, [0, 0, 1, 2]));
    const equal = fields.map((field) =>
      JSON.parse(pick(random, field === "group" ? GROUPS : SCALARS)),
    );
    const [start, end] = [0, 1].map(() => JSON.parse(pick(random, SCALARS)) ?? undefined);
    const both = typeof start === typeof end ? { start, end } : {};
    const bounds =
      equal.length === on.length ? {} : pick(random, [{}, {}, { start }, { end }, both]);
    if (chance(random, 0.25)) return { equal, ...bounds, count: true };
    return { equal, ...bounds, reverse: chance(random, 0.5), limit: pick(random, [1, 2, 5, 200]) };
  }

  #key(id: string = pick(this.#random, IDS)): string {
    return keyIn(this.database, `item ${id}`);
  }

  #item(key: string): string {
    const random = this.#random;
    const mail = chance(random, 0.6) ? `"${key.slice(-3)}@"` : pick(random, SCALARS);
    const tag = chance(random, 0.3) ? "" : `,"tag":${pick(random, SCALARS)}`;
    const rest = `"group":${pick(random, GROUPS)},"rank":${pick(random, SCALARS)}${tag}`;
    if (chance(random, 0.92)) return `{"mail":${mail},${rest}}`;
    const field = pick(random, ["mail", "rank", "tag"]);
    // The last member with a name counts.
    const unindexable = `{"mail":${mail},${rest},"${field}":${pick(random, UNINDEXABLE)}}`;
    return pick(random, [unindexable, unindexable, unindexable, `{${rest}}`, "[]"]);
  }

  #expiry(): Expiry {
    const ttl = { kind: "ttl", ttlMs: 1 + this.#random.below(800) } as const;
    return pick<Expiry>(this.#random, [ENDLESS, ttl, { kind: "lease", lease: LEASE }]);
  }

  /** The other item gets this one's value, which is swapped, deleted, or claimed twice. */
  #transaction(key: string): Intent {
    const other = this.#key();
    const value = this.#peek(key) ?? this.#item(key);
    const taking = put(other, value, ENDLESS);
    if (other === key) return transactionOf([taking]);
    const swapped = put(key, this.#peek(other) ?? this.#item(other), ENDLESS);
    const range = { kind: "delete-range", start: key, end: `${key}\0`, limit: 1 } as const;
    const giving = pick(this.#random, [
      swapped,
      swapped,
      removal(key),
      range,
      put(key, value, ENDLESS),
    ]);
    return transactionOf(chance(this.#random, 0.5) ? [taking, giving] : [giving, taking]);
  }

  #removal(key: string): Operation<string> {
    return pick<Operation<string>>(this.#random, [
      removal(key),
      { kind: "delete-range", start: key, end: this.#key("c"), limit: 1 + this.#random.below(3) },
      { kind: "set-expiry", key, expiry: this.#expiry(), when: "always" },
    ]);
  }

  /** Redis may delete an item or move it out, but not write one, and not as a part of MULTI. */
  #ofRedis(): Intent {
    const outside = keyIn(this.database, "former item");
    const steps = [this.#key(), this.#key()].map((key) => {
      const operation = pick<Operation<string>>(this.#random, [
        removal(key),
        { kind: "set-expiry", key, expiry: { kind: "ttl", ttlMs: 300 }, when: "always" },
        { kind: "rename", key, to: outside, isReplacing: true },
        {
          kind: pick(this.#random, ["rename", "copy"] as const),
          key: outside,
          to: key,
          isReplacing: true,
        },
        { kind: "append", key, value: " " },
        { kind: "put", key, value: "text", type: "text", expiry: ENDLESS, ...ALWAYS },
      ]);
      return { kind: "operation", operation } as const;
    });
    const block = { kind: "block", compares: [], steps } as const;
    return { kind: "run", run: chance(this.#random, 0.5) ? steps : [block] };
  }

  /** A put without a value keeps the item, and so is allowed. */
  #ofEtcd(key: string): Intent {
    const wantPrevious = false;
    const operation = pick<NestedOperation<string>>(this.#random, [
      { kind: "delete", keys: { start: key, end: `${key}1` }, wantPrevious },
      { kind: "put", key, value: "text", type: "text", lease: 0, wantPrevious },
      { kind: "put", key, value: undefined, type: "binary", lease: 0, wantPrevious },
    ]);
    return { kind: "nested", transaction: { compares: [], whenMet: [operation], otherwise: [] } };
  }
}

function put(key: string, value: string, expiry: Expiry): Operation<string> {
  return { kind: "put", key, value, type: "json", expiry, ...ALWAYS };
}

function removal(key: string): Operation<string> {
  return { kind: "delete", key, ...ALWAYS };
}

function alone(operation: Operation<string>): Intent {
  return { kind: "operation", operation, stamp: undefined };
}

function transactionOf(whenMet: readonly Operation<string>[]): Intent {
  return {
    kind: "transaction",
    transaction: { compares: [], whenMet, otherwise: [] },
    stamp: undefined,
  };
}
