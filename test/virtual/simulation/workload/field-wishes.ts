/**
 * Chooses requests on hashes whose fields expire. All clients share these hashes, and no other
 * requests use them. Some are under a quota, and one is in another database.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import type { SystemWrite } from "../../../../server/kv/2-commands/command/system-write.ts";
import {
  type FieldExpiry,
  keyIn,
  type Operation,
  type Transaction,
} from "../../../../server/kv/index.ts";
import { chance, pick } from "../environment/chance.ts";
import { LIMITED_HASHES } from "../specification/hash-quota.ts";
import { type KeyOf, keysOf, NO_CONDITION } from "./wishes.ts";

/** The last one is too long for the key of a record. */
const NAMES = ["a", "a", "b", "b", "c", "d", "long".padEnd(1_000, ".")] as const;
/** Most fields expire during a run, and some outlive it, so that every snapshot has deadlines. */
const TTLS_MS_MAX = [30, 400, 400, 3_000, 3_000, 600_000] as const;
/** The log ignores a date that is over 500 ms from the end of its ttl. */
const DATE_ERRORS_MS = [0, -40, 200, -700, 700] as const;
const CONDITIONS = ["always", "unset", "set", "later", "earlier", "set-earlier"] as const;
const PERMISSIONS = ["always", "always", "always", "absent", "present"] as const;
const ALL = { by: "rank", first: 0, last: -1, reverse: false } as const;
const ANY = { of: "hash", when: "always", than: "any" } as const;

export class FieldWishes {
  readonly #random: SeededRandom;
  readonly #keys: readonly [string, ...string[]];
  readonly #limitedKeys = [`${LIMITED_HASHES}0`, `${LIMITED_HASHES}1`] as const;

  constructor(random: SeededRandom, keyOf: KeyOf = keysOf({})) {
    this.#random = random;
    const first = keyOf("timed hash ", 0);
    this.#keys = [first, first, keyOf("timed hash ", 1), keyIn(1, first)];
  }

  /** `now` is the cluster time, as far as the client knows. */
  draw(now: number): Operation<string> {
    const random = this.#random;
    const keys = [...this.#keys, ...this.#limitedKeys] as const;
    const key = pick(random, keys);
    if (chance(random, 0.8)) return this.#onFields(key, now);
    const to = pick(random, keys);
    const expiry = { kind: "ttl", ttlMs: this.#ttlMs() } as const;
    return pick<Operation<string>>(random, [
      { kind: "rename", key, to, isReplacing: true },
      { kind: "copy", key, to, isReplacing: true },
      { kind: "copy", key, to, isReplacing: true },
      { kind: "set-expiry", key, expiry, when: "always" },
      { kind: "delete", key, condition: NO_CONDITION, wantPrevious: false, withCollections: true },
    ]);
  }

  /** Changes one hash several times at one revision. */
  drawTransaction(now: number): Transaction<string> {
    const key = pick(this.#random, this.#keys);
    const whenMet = this.#some(() => this.#onFields(key, now));
    return { compares: [], whenMet, otherwise: [] };
  }

  /** Leaves room for a few fields with deadlines. */
  drawQuota(): SystemWrite {
    const value = `${2_000 + this.#random.below(5_000)} 0`;
    return { compares: [], changes: [{ name: `quota/${LIMITED_HASHES}`, value, ttlMs: 0 }] };
  }

  #onFields(key: string, now: number): Operation<string> {
    const random = this.#random;
    const names = this.#some(() => pick(random, NAMES));
    const dice = random.next();
    if (dice < 0.35) {
      const when = pick(random, PERMISSIONS);
      const replaces = chance(random, 0.1);
      const fields = names.map((name) => {
        const expiry = chance(random, 0.15) ? ({ kind: "keep" } as const) : this.#expiry(now);
        return { name, value: `${random.below(9)}`, expiry };
      });
      return { kind: "set-fields", key, when, replaces, fields };
    }
    if (dice < 0.65) {
      const when = pick(random, CONDITIONS);
      return { kind: "expire-fields", key, expiry: this.#expiry(now), when, names };
    }
    const elements = names.map((name) => ({ name, value: `${random.below(9)}`, score: 0 }));
    const named = { by: "name", names } as const;
    const by = { kind: "integer", amount: 1n } as const;
    return pick<Operation<string>>(random, [
      { kind: "set-elements", key, elements, ...ANY, when: pick(random, PERMISSIONS) },
      { kind: "add-to-element", key, name: pick(random, NAMES), by, ...ANY },
      { kind: "take", key, of: "hash", pick: named, shows: pick(random, ["all", "count"]) },
      { kind: "elements", key, of: "hash", pick: chance(random, 0.5) ? ALL : named, shows: "all" },
    ]);
  }

  #expiry(now: number): FieldExpiry {
    const random = this.#random;
    const dice = random.next();
    if (dice < 0.12) return { kind: "none" };
    if (dice < 0.2) return { kind: "ttl", ttlMs: 0 };
    const ttlMs = this.#ttlMs();
    if (dice < 0.8) return { kind: "ttl", ttlMs };
    const deadline = Math.max(0, now + ttlMs + pick(random, DATE_ERRORS_MS));
    return { kind: "ttl", ttlMs, deadline };
  }

  #ttlMs(): number {
    return 1 + this.#random.below(pick(this.#random, TTLS_MS_MAX));
  }

  #some<Item>(draw: () => Item): readonly Item[] {
    return Array.from({ length: 1 + this.#random.below(3) }, draw);
  }
}
