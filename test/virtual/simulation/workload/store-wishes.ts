/**
 * Chooses requests beyond plain writes of one key: operations and transactions on separate keys,
 * which no other requests write.
 *
 * - "bank N": accounts. Transactions transfer money between them, so their sum is always 0.
 * - "list N": lists. Each value is added at the end, either by an append or by a client that has
 *   read the list.
 * - "free N": arbitrary operations, with deadlines and leases.
 * - "rate 0": a rate limit.
 *
 * It also requests leases and locks, and uses them after they have expired, like a client that was
 * stopped for a while.
 */

import { type SeededRandom, unreachable } from "../../../../raft/index.ts";
import type { Coordination } from "../../../../server/kv/2-commands/command/coordination.ts";
import type {
  Compare,
  CompareOperator,
  Condition,
  Expiry,
  LockGuard,
  Operation,
  Transaction,
} from "../../../../server/kv/2-commands/command/operation.ts";
import type { RequestKey } from "../../../../server/kv/2-commands/command/request-key.ts";
import type { SystemWrite } from "../../../../server/kv/2-commands/command/system-write.ts";
import type { KvResult } from "../../../../server/kv/index.ts";
import { LEVEL_13, LEVEL_14 } from "../../../../server/kv/testing/levels.ts";
import type { AppendHistory, AppendOperation } from "../../../judges/appends/append-history.ts";
import { promised } from "../checks/violation.ts";
import { chance, pick } from "../environment/chance.ts";
import { drawEtcdWish, type EtcdWish } from "./etcd-wishes.ts";
import { drawEdit, drawKeyIn, type KeyOf } from "./wishes.ts";

export const BANK = "bank ";
export const LIST = "list ";
export const FREE = "free ";
const RATE = "rate 0";
/** Sorts after all keys with the prefixes above, which continue with a digit. */
const LAST = "~";

export type StoreWish =
  | {
      readonly kind: "operation";
      readonly operation: Operation<string>;
      readonly lock?: LockGuard<string> | undefined;
      readonly requestKey?: RequestKey;
    }
  | { readonly kind: "coordination"; readonly request: Coordination }
  | { readonly kind: "settle"; readonly requestKey: RequestKey }
  | { readonly kind: "system"; readonly write: SystemWrite }
  | EtcdWish
  | { readonly kind: "transaction"; readonly transaction: Transaction<string> };

type Common = Extract<
  Operation<string>,
  { kind: "put" | "add" | "append" | "get" | "delete" | "range" | "delete-range" }
>;

type Deleted = { readonly key: string; readonly before: number };

interface Seen {
  readonly value: string;
  readonly revision: number;
}

export const ACCOUNTS = 4;
const FREE_KEYS = 6;
/** The maximum number of values in a list. Further values go to another list. */
export const LIST_VALUES = 40;
const LOCKS = 2;
const TTL_MS_MAX = 3_000;
const NO_CONDITION: Condition = { kind: "none" };
const ABSENT: Seen = { value: "", revision: 0 };

export class StoreWishes {
  readonly #client: number;
  readonly #random: SeededRandom;
  /**
   * By key, the latest record that the client has seen. This includes only keys that it reads
   * before it writes them.
   */
  readonly #seen = new Map<string, Seen>();
  /** The client's latest lock, which it may have lost. */
  #lock: LockGuard<string> = { name: "lock 0", token: 1 };
  #lockState: "none" | "held" | "waiting" = "none";
  #lease = 1;
  #lastKeyed: Extract<StoreWish, { readonly kind: "operation" }> | undefined;
  /** The key that the client deleted last, with the revision before that. */
  #deleted: Deleted | undefined;
  /** The revision of the last note that the client wrote. */
  #noted = 0;
  readonly #keyOf: KeyOf;
  #values = 0;
  #hasDatabases = false;
  #level = 0;
  #seenRevision = 0;

  constructor(client: number, random: SeededRandom, keyOf: KeyOf) {
    this.#keyOf = keyOf;
    this.#client = client;
    this.#random = random;
  }

  /** Other requests meet the large values, too, since these keys are among theirs. */
  drawEdit(): StoreWish {
    const key = this.#keyOf(FREE, this.#random.below(2));
    return { kind: "operation", operation: drawEdit(this.#random, key) };
  }

  draw(hasDatabases: boolean, level: number): StoreWish {
    this.#level = level;
    this.#hasDatabases = hasDatabases;
    if (this.#deleted !== undefined && chance(this.#random, 0.5))
      return this.#lookBack(this.#deleted);
    const dice = this.#random.next();
    if (dice < 0.08 && level >= LEVEL_14)
      return { kind: "operation", operation: this.#rateLimit() };
    if (dice < 0.2) return { kind: "transaction", transaction: this.#transferBySums() };
    if (dice < 0.35) return { kind: "transaction", transaction: this.#transferByValues() };
    if (dice < 0.42) return { kind: "operation", operation: this.#append() };
    if (dice < 0.48) return { kind: "transaction", transaction: this.#appendToSeen() };
    if (dice < 0.54) return { kind: "transaction", transaction: this.#brief() };
    if (dice < 0.64) return { kind: "operation", operation: this.#anything(this.#freeKey()) };
    if (dice < 0.68) return this.#keyed();
    if (dice < 0.72) return { kind: "operation", operation: this.#rarity(this.#freeKey()) };
    if (dice < 0.84) return { kind: "coordination", request: this.#coordination() };
    if (dice < 0.85) return { kind: "system", write: this.#note() };
    if (dice < 0.9) {
      const operation = put(`guarded ${this.#lock.name}`, `${this.#client}`);
      return { kind: "operation", operation, lock: this.#lock };
    }
    if (dice < 0.95) return this.#likeEtcd();
    return { kind: "transaction", transaction: this.#anyTransaction() };
  }

  /** Records the answer to a request. */
  saw(wish: StoreWish, result: KvResult): void {
    if (result.kind === "lease" && typeof result.lease === "number") this.#lease = result.lease;
    if (wish.kind === "system" && result.kind === "transaction") this.#noted = result.revision;
    if (result.kind === "lock" && wish.kind === "coordination" && "name" in wish.request) {
      this.#lock = { name: wish.request.name, token: result.token };
      this.#lockState = result.state === "taken" ? "none" : result.state;
    }
    const asked = wish.kind === "operation" ? wish.operation : undefined;
    if (asked?.kind === "delete" && result.kind === "deleted" && result.deleted > 0) {
      this.#deleted = { key: asked.key, before: result.revision - 1 };
    }
    if ("revision" in result) this.#seenRevision = Math.max(this.#seenRevision, result.revision);
    if (result.kind !== "transaction" || result.results === "omitted") return;
    for (const one of result.results) {
      if (one.kind !== "range") continue;
      for (const { key, record } of one.items) {
        this.#seen.set(key, { value: record.value.toString(), revision: record.revision });
      }
    }
  }

  // ---- The bank --------------------------------------------------------------------------------

  #transferBySums(): Transaction<string> {
    const [from, to] = this.#twoAccounts();
    const amount = BigInt(1 + this.#random.below(100));
    const whenMet: Operation<string>[] = [
      { kind: "add", key: from, by: -amount },
      { kind: "add", key: to, by: amount },
    ];
    if (chance(this.#random, 0.3)) whenMet.push(all(BANK));
    return { compares: [], whenMet, otherwise: [] };
  }

  /** The compares fail if another client has written to an account since. */
  #transferByValues(): Transaction<string> {
    const [from, to] = this.#twoAccounts();
    const amount = 1 + this.#random.below(100);
    return {
      compares: [this.#isAsSeen(from), this.#isAsSeen(to)],
      whenMet: [
        put(from, `${Number(this.#seenOf(from).value) - amount}`),
        put(to, `${Number(this.#seenOf(to).value) + amount}`),
        all(BANK),
      ],
      otherwise: [all(BANK)],
    };
  }

  #twoAccounts(): readonly [string, string] {
    const from = this.#random.below(ACCOUNTS);
    const to = (from + 1 + this.#random.below(ACCOUNTS - 1)) % ACCOUNTS;
    return [`${BANK}${from}`, `${BANK}${to}`];
  }

  // ---- Lists -----------------------------------------------------------------------------------

  #append(): Operation<string> {
    const { key, element } = this.#nextElement();
    return { kind: "append", key, value: element };
  }

  #appendToSeen(): Transaction<string> {
    const { key, element } = this.#nextElement();
    return {
      compares: [this.#isAsSeen(key)],
      whenMet: [put(key, this.#seenOf(key).value + element), one(key)],
      otherwise: [one(key)],
    };
  }

  #nextElement(): { readonly key: string; readonly element: string } {
    this.#values += 1;
    const list = Math.floor(this.#values / LIST_VALUES);
    return { key: `${LIST}${list}`, element: `${this.#client}/${this.#values} ` };
  }

  // ---- Request keys -----------------------------------------------------------------------------

  /**
   * Repeats the last request, reuses its key for another request, sends a new one, or asks for the
   * outcome of one.
   */
  #keyed(): StoreWish {
    const random = this.#random;
    const keepMs = 1 + random.below(TTL_MS_MAX);
    const last = this.#lastKeyed;
    const requestKey = last?.requestKey;
    const dice = random.next();
    if (last !== undefined && dice < 0.4) return last;
    if (requestKey !== undefined && dice < 0.5) return { kind: "settle", requestKey };
    this.#values += 1;
    const fresh = { name: `${this.#client}/${this.#values}`, source: this.#client, keepMs };
    if (dice > 0.9) return { kind: "settle", requestKey: fresh };
    const isReused = requestKey !== undefined && dice < 0.6;
    const isRate = this.#level >= LEVEL_14 && this.#values % 4 === 0;
    const operation = isRate ? this.#rateLimit() : this.#anything(this.#freeKey());
    this.#lastKeyed = { kind: "operation", operation, requestKey: isReused ? requestKey : fresh };
    return this.#lastKeyed;
  }

  // ---- Leases and locks ------------------------------------------------------------------------

  #coordination(): Coordination {
    const random = this.#random;
    const ttlMs = 1 + random.below(TTL_MS_MAX);
    const lease = this.#lease;
    const { name, token } = this.#lock;
    const revision = this.#recentRevision();
    const state = this.#lockState;
    this.#lockState = "none";
    if (state === "held" && chance(random, 0.7)) return { kind: "lock-release", name, token };
    const acquire: Coordination = {
      kind: "lock-acquire",
      // A waiting client repeats its request, and so learns whether it has the lock.
      name: state === "waiting" ? name : `lock ${random.below(LOCKS)}`,
      owner: `${this.#client}`,
      ttlMs,
      waitMs: pick(random, [0, 500, 2_500, 8_000]),
    };
    if (state === "waiting" && chance(random, 0.7)) return acquire;
    return pick<Coordination>(random, [
      { kind: "lease-grant", ttlMs },
      { kind: "lease-renew", lease },
      { kind: "lease-revoke", lease },
      acquire,
      acquire,
      acquire,
      { kind: "lock-renew", name, token, ttlMs },
      { kind: "lock-release", name, token },
      { kind: "lock-leave", name, place: token, revision },
    ]);
  }

  // ---- The cluster's notes ----------------------------------------------------------------------

  /**
   * Writes or deletes one of a few notes, often on condition that it is unchanged. A third of the
   * notes expire.
   */
  #note(): SystemWrite {
    const random = this.#random;
    const name = `note ${random.below(3)}`;
    const revision = pick(random, [0, this.#noted, this.#noted]);
    const compares = chance(random, 0.7) ? [{ name, revision }] : [];
    const value = chance(random, 0.2) ? undefined : `${this.#client}`;
    const ttlMs = chance(random, 0.3) ? 1 + random.below(TTL_MS_MAX) : 0;
    return { compares, changes: [{ name, value, ttlMs }] };
  }

  // ---- Arbitrary operations ---------------------------------------------------------------------

  #anything(key: string): Common {
    const random = this.#random;
    const limit = 1 + random.below(FREE_KEYS);
    const kind = pick<Common["kind"]>(random, [
      "put",
      "put",
      "put",
      "add",
      "append",
      "get",
      "delete",
      "range",
      "delete-range",
    ]);
    switch (kind) {
      case "put": {
        const condition = this.#condition();
        const expiry = this.#expiry();
        const wantPrevious = chance(random, 0.2);
        const drawn = { ...put(key, this.#value()), condition, expiry, wantPrevious };
        const keepsExpiry = this.#level >= LEVEL_13 && limit % 2 === 0;
        return keepsExpiry ? { ...drawn, keepsExpiry, withCollections: false } : drawn;
      }
      case "add":
        return { kind, key, by: pick(random, [1n, -7n, 2n ** 62n]) };
      case "append":
        return { kind, key, value: "+" };
      case "delete":
        return { kind, key, condition: this.#condition(), wantPrevious: chance(random, 0.2) };
      case "range":
      case "delete-range":
        return { ...all(FREE), limit, kind };
      case "get":
        return { kind, key };
      default:
        return unreachable(kind);
    }
  }

  /** Most calls share one window. The others meet what any request has left in two free keys. */
  #rateLimit(): Operation<string> {
    const random = this.#random;
    const isFree = chance(random, 0.3);
    const first = random.below(FREE_KEYS - 1);
    return {
      kind: "rate-limit",
      key: isFree ? this.#keyOf(FREE, first) : RATE,
      labelKey: isFree ? this.#keyOf(FREE, first + 1) : `${RATE} window`,
      limit: pick(random, [2, 5]),
      cost: pick(random, [0, 1, 1, 1, 3]),
      windowMs: chance(random, 0.9) ? TTL_MS_MAX : 1 + random.below(TTL_MS_MAX),
    };
  }

  /** Writes many keys that expire at the same time. */
  #brief(): Transaction<string> {
    const expiry = { kind: "ttl", ttlMs: 1 + this.#random.below(TTL_MS_MAX) } as const;
    const whenMet = Array.from({ length: FREE_KEYS }, (_, at) => {
      return { ...put(this.#keyOf(FREE, at), this.#value()), expiry };
    });
    return { compares: [], whenMet, otherwise: [] };
  }

  /**
   * Asks whether a key that the client has just deleted has changed since the revision before. It
   * has, because of the deletion.
   */
  #lookBack({ key, before: revision }: Deleted): StoreWish {
    this.#deleted = undefined;
    const compare = { kind: "unchanged-since", start: key, end: `${key}\0`, revision } as const;
    const get = { kind: "get", key } as const;
    return {
      kind: "transaction",
      transaction: { compares: [compare], whenMet: [get], otherwise: [] },
    };
  }

  /** Returns an operation that transactions do not use. */
  #rarity(key: string): Operation<string> {
    const random = this.#random;
    const when = pick(random, [
      "always",
      "unset",
      "set",
      "later",
      "earlier",
      "set-earlier",
    ] as const);
    const expiry = pick(random, [this.#expiry(), { kind: "ttl", ttlMs: 0 } as const]);
    const copy = { key, to: this.#freeKey(), isReplacing: chance(random, 0.5) } as const;
    return pick<Operation<string>>(random, [
      { kind: "add-decimal", key, by: pick(random, ["1.5", "-.25", "3", "x"]) },
      { kind: "set-range", key, offset: random.below(6), value: pick(random, ["", "12", "\xff"]) },
      { kind: "set-bit", key, offset: random.below(40), bit: pick(random, [0, 1]) },
      { kind: "set-expiry", key, expiry, when },
      { kind: "copy", ...copy },
      { kind: "rename", ...copy },
    ]);
  }

  /** Never writes a key twice, because the server refuses such transactions. */
  #anyTransaction(): Transaction<string> {
    const random = this.#random;
    const operations = (): readonly Operation<string>[] => {
      const first = random.below(FREE_KEYS);
      const count = 1 + random.below(3);
      const keys = Array.from({ length: count }, (_, at) => (first + at) % FREE_KEYS);
      const drawn = keys.map((key) => this.#anything(this.#keyOf(FREE, key)));
      return drawn.filter(({ kind }) => kind !== "delete-range" || count === 1);
    };
    const compares = Array.from({ length: random.below(3) }, () => this.#compare());
    return { compares, whenMet: operations(), otherwise: operations() };
  }

  #likeEtcd(): EtcdWish {
    const lease = this.#lease;
    const revision = this.#recentRevision();
    return drawEtcdWish(this.#random, {
      prefix: FREE,
      keys: FREE_KEYS,
      keyOf: this.#keyOf,
      lease,
      revision,
    });
  }

  #compare(): Compare<string> {
    const random = this.#random;
    const key = this.#freeKey();
    const operator = pick<CompareOperator>(random, ["=", "!=", "<", ">", "<=", ">="]);
    const revision = this.#recentRevision();
    const isOfNumbers = this.#level >= LEVEL_13 && revision % 2 === 0;
    return pick<Compare<string>>(random, [
      { kind: "revision", key, operator, operand: revision },
      { kind: "create-revision", key, operator, operand: revision },
      { kind: "version", key, operator, operand: random.below(4) },
      { kind: isOfNumbers ? "number" : "value", key, operator, operand: this.#value() },
      { kind: "exists", key, operand: chance(random, 0.5) },
      { kind: "unchanged-since", start: FREE, end: FREE + LAST, revision },
    ]);
  }

  #freeKey(): string {
    const name = this.#keyOf(FREE, this.#random.below(FREE_KEYS));
    return drawKeyIn(this.#random, this.#hasDatabases, name);
  }

  /** Returns a value that is often a number, and sometimes one that is almost too large. */
  #value(): string {
    return pick(this.#random, [`${this.#random.below(9)}`, "-12", `${2n ** 62n}`, "007", "text"]);
  }

  #condition(): Condition {
    const revision = this.#recentRevision();
    return pick<Condition>(this.#random, [
      NO_CONDITION,
      NO_CONDITION,
      { kind: "exists" },
      { kind: "absent" },
      { kind: "revision", revision },
      { kind: "value", value: this.#value() },
    ]);
  }

  #expiry(): Expiry {
    const ttlMs = 1 + this.#random.below(TTL_MS_MAX);
    const ttl: Expiry = { kind: "ttl", ttlMs };
    const lease: Expiry = { kind: "lease", lease: this.#lease };
    return pick<Expiry>(this.#random, [ttl, ttl, ttl, lease, { kind: "keep" }, { kind: "none" }]);
  }

  /** Returns a revision that is or recently was the latest. */
  #recentRevision(): number {
    return Math.max(1, this.#seenRevision - this.#random.below(3));
  }

  // ---- Records that the client has seen ---------------------------------------------------------

  #seenOf(key: string): Seen {
    return this.#seen.get(key) ?? ABSENT;
  }

  #isAsSeen(key: string): Compare<string> {
    return { kind: "revision", key, operator: "=", operand: this.#seenOf(key).revision };
  }
}

export function put(
  key: string,
  value: string,
): Extract<Operation<string>, { readonly kind: "put" }> {
  const expiry = { kind: "none" } as const;
  const condition = NO_CONDITION;
  return { kind: "put", key, value, type: "text", condition, expiry, wantPrevious: false };
}

/** Reads all keys with a prefix. */
function all(prefix: string): Extract<Operation<string>, { readonly kind: "range" }> {
  return { kind: "range", start: prefix, end: prefix + LAST, limit: 100 };
}

/** Reads one key, in a form that includes its name. */
function one(key: string): Operation<string> {
  return { kind: "range", start: key, end: `${key}\0`, limit: 1 };
}

/** Returns the value that the request adds to a list, if it does. */
export function additionOf(
  wish: StoreWish,
): { readonly list: string; readonly element: string } | undefined {
  if (wish.kind === "operation" && wish.operation.kind === "append") {
    const { key: list, value } = wish.operation;
    return list.startsWith(LIST) ? { list, element: value.trim() } : undefined;
  }
  if (wish.kind !== "transaction") return undefined;
  const [first] = wish.transaction.whenMet;
  if (first?.kind !== "put" || !first.key.startsWith(LIST)) return undefined;
  return { list: first.key, element: elementsOf(first.value).at(-1) ?? "" };
}

/**
 * Records the outcome of an append. Any result other than a clear success or failure leaves it
 * unknown.
 */
export function concludeAppend(
  appends: AppendHistory,
  append: AppendOperation,
  result: KvResult,
): void {
  if (result.kind === "record") {
    const { record } = result;
    appends.done(
      append,
      typeof record === "object" ? elementsOf(record.value.toString()) : undefined,
    );
  }
  if (result.kind !== "transaction") return;
  if (!result.succeeded) appends.failed(append);
  else {
    const read = result.results === "omitted" ? undefined : result.results[1];
    const value = read?.kind === "range" ? read.items[0]?.record.value.toString() : undefined;
    appends.done(append, value === undefined ? undefined : elementsOf(value));
  }
}

export function elementsOf(value: string): readonly string[] {
  return value.trim() === "" ? [] : value.trim().split(" ");
}

/** Checks the sum of all accounts at one moment. */
export function requireBalance(accounts: readonly { readonly value: unknown }[]): void {
  const sum = accounts.reduce((total, { value }) => total + Number(value), 0);
  promised("not-linearizable", sum === 0, () => `the accounts come to ${sum}, right is 0`);
}
