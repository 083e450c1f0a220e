/**
 * A number that many clients can increase at once. No addition is lost, and none is applied twice.
 */

import { limitArguments } from "../encoding/argument-count.ts";
import { CALL } from "../encoding/arguments.ts";
import { copyOfKey, type Key } from "../encoding/key.ts";
import { UnexpectedResponseError } from "../errors.ts";
import type { GuardedOptions, ReadOptions } from "../options.ts";
import type { ClusterCaller } from "../transport/caller.ts";
import { getEntry, hasCollection } from "./get.ts";
import type { Transaction } from "./transaction.ts";

interface Client {
  txn(): Transaction;
}

export class Counter {
  readonly #kv: Client;
  readonly #caller: ClusterCaller;
  readonly #key: Key;

  constructor(kv: Client, caller: ClusterCaller, key: Key) {
    this.#kv = kv;
    this.#caller = caller;
    this.#key = copyOfKey(key);
  }

  /** Adds to the counter and returns the new value. An absent counter is 0. */
  async add(by = 1, given: GuardedOptions = {}): Promise<number> {
    const options = CALL.check(given, "counter.add");
    const { results } = await this.#kv.txn().add(this.#key, by).commit(options);
    return toNumber(results[0].value, "applied");
  }

  async get(options: ReadOptions = {}): Promise<number> {
    const entry = await getEntry(this.#caller, this.#key, options, refuseCollection);
    return entry === undefined ? 0 : toNumber(entry.value, "not_applied");
  }
}

limitArguments(Counter.prototype, {
  1: ["get"],
  2: ["add"],
});

function refuseCollection(body: unknown): void {
  if (!hasCollection(body)) return;
  const message = "the key has a queue or a type of Redis, and no counter";
  throw new UnexpectedResponseError(message, { outcome: "not_applied" });
}

/** A counter has 64 bits, and a JavaScript number 53. `kv.txn().add()` returns all digits. */
function toNumber(stored: unknown, outcome: "applied" | "not_applied"): number {
  // A counter that began as a JSON number keeps that type.
  const value = typeof stored === "string" && stored !== "" ? Number(stored) : stored;
  if (typeof value === "number" && Number.isSafeInteger(value)) return value;
  throw new UnexpectedResponseError("it is not an integer below 2^53", { outcome });
}
