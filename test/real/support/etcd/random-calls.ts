/**
 * Random calls of etcd's API, with all options and some invalid ones. There are few keys, values
 * and leases, so that most calls concern something that an earlier one wrote.
 *
 * A revision is written as its distance from the newest one, such as `head-3`. So a call means the
 * same after others were left out, and on a server that has been used before.
 */
import { SeededRandom } from "../../../../raft/index.ts";
import { chance, pick } from "../../../../raft/testing/dice.ts";
import type { Form } from "./client.ts";
import { hidesWrites } from "./hidden-writes.ts";
import type { MethodName } from "./messages.ts";
import type { Message, Value } from "./wire.ts";

export type RandomCall =
  | {
      readonly kind: "call";
      readonly method: Exclude<MethodName, "Watch">;
      readonly form: Form;
      readonly request: Message;
    }
  /** A message on one of the streams of watches. */
  | { readonly kind: "watch"; readonly stream: number; readonly request: Message };

export const STREAMS = 2;
/**
 * At most eleven keys, because etcd sorts longer lists in an order that depends on the version of
 * Go if values are equal.
 */
const KEYS = ["a", "b", "c", "ab", "a\0", "b/1", "b/2", "\0", "\xff", "\xff\xff"];
const ENDS = ["b", "c", "\0", "b/2", "a\0", "\xff", "b0", "\0\0"];
const VALUES = ["", "1", "2", "10", "\0\xff", "some text"];
const LEASES = ["1", "2", "7", "4611686018427387905", "9223372036854775807"];
const TIMES = ["100", "600", "60", "9000000000"];

type Draw = () => Message;

export function randomCalls(seed: number, count: number): readonly RandomCall[] {
  const drawing = new Drawing(new SeededRandom(seed));
  return Array.from({ length: count }, () => drawing.call());
}

class Drawing {
  readonly #random: SeededRandom;

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  call(): RandomCall {
    if (this.#is(0.12)) return this.#watch();
    const method = this.#one(METHODS);
    // Over JSON, an unknown name of an enum is an error of the gateway, whose text has no meaning.
    const form = this.#is(0.25) ? "json" : "grpc";
    return { kind: "call", method, form, request: this.#drawFor(method, form) };
  }

  #drawFor(method: keyof typeof WEIGHTS, form: Form): Message {
    const draws: Readonly<Record<keyof typeof WEIGHTS, Draw>> = {
      Range: () => this.#range(form),
      Put: () => this.#put(),
      DeleteRange: () => this.#delete(),
      Txn: () => this.#comparable(form),
      Compact: () => ({
        revision: this.#one(["head-9", "head-5", "head-2", "head", "head+1", "0", "-1"]),
        ...this.#maybe(0.5, { physical: true }),
      }),
      LeaseGrant: () => ({
        ID: this.#one([...LEASES, "0"]),
        TTL: this.#one([...TIMES, ...TIMES, "0", "-1", "9000000001"]),
      }),
      LeaseRevoke: () => ({ ID: this.#lease }),
      LeaseKeepAlive: () => ({ ID: this.#lease }),
      LeaseTimeToLive: () => ({ ID: this.#lease, ...this.#maybe(0.7, { keys: true }) }),
      LeaseLeases: () => ({}),
    };
    return draws[method]();
  }

  #watch(): RandomCall {
    const stream = this.#random.below(STREAMS);
    const id = this.#one(["0", "1", "2", "3", "17"]);
    if (this.#is(0.25)) {
      return { kind: "watch", stream, request: { cancel_request: { watch_id: id } } };
    }
    const request = {
      ...this.#keys(),
      ...this.#maybe(0.5, { start_revision: this.#revision() }),
      ...this.#maybe(0.2, { filters: this.#one([["NOPUT"], ["NODELETE"], ["NOPUT", "NODELETE"]]) }),
      ...this.#maybe(0.4, { prev_kv: true }),
      ...this.#maybe(0.3, { watch_id: id }),
      ...this.#maybe(0.2, { progress_notify: true }),
      ...this.#maybe(0.2, { fragment: true }),
    };
    return { kind: "watch", stream, request: { create_request: request } };
  }

  #range(form: Form): Message {
    return {
      ...this.#keys(),
      ...this.#maybe(0.3, { limit: this.#one(["1", "2", "3", "100", "-1"]) }),
      ...this.#maybe(0.3, { revision: this.#revision() }),
      ...this.#maybe(0.3, { sort_order: this.#one(["ASCEND", "DESCEND", "NONE"]) }),
      ...this.#maybe(0.3, { sort_target: this.#one(["VERSION", "CREATE", "MOD", "VALUE", "KEY"]) }),
      ...this.#maybe(form === "json" ? 0 : 0.01, { sort_order: "7" }),
      ...this.#maybe(form === "json" ? 0 : 0.01, { sort_target: "9" }),
      ...this.#maybe(0.2, { serializable: true }),
      ...this.#maybe(0.15, { keys_only: true }),
      ...this.#maybe(0.1, { count_only: true }),
      ...this.#maybe(0.07, { min_mod_revision: this.#revision() }),
      ...this.#maybe(0.07, { max_mod_revision: this.#revision() }),
      ...this.#maybe(0.07, { min_create_revision: this.#revision() }),
      ...this.#maybe(0.07, { max_create_revision: this.#revision() }),
    };
  }

  /** For a negative revision, etcd answers as for none, or that it was compacted. */
  #rangeInTransaction(form: Form): Message {
    const { revision, ...rest } = this.#range(form);
    return revision === undefined || revision === "-1" ? rest : { ...rest, revision };
  }

  #put(): Message {
    const keeps = this.#is(0.1);
    const keepsLease = this.#is(0.1);
    return {
      key: this.#key,
      ...this.#maybe(keeps ? 0.1 : 0.95, { value: this.#one(VALUES) }),
      ...this.#maybe(keepsLease ? 0.1 : 0.25, { lease: this.#lease }),
      ...this.#maybe(0.4, { prev_kv: true }),
      ...(keeps ? { ignore_value: true } : {}),
      ...(keepsLease ? { ignore_lease: true } : {}),
    };
  }

  #delete(): Message {
    return { ...this.#keys(), ...this.#maybe(0.5, { prev_kv: true }) };
  }

  /**
   * Without an end of "\0", for which etcd does not notice that the transaction also writes one of
   * the keys. This store refuses that (docs/etcd.md#differences-from-etcd).
   */
  #deleteInTransaction(): Message {
    const message = this.#delete();
    return message["range_end"] === "\0" ? { ...message, range_end: "\xff" } : message;
  }

  #comparable(form: Form): Message {
    const message = this.#transaction(form, 2);
    return hidesWrites(message) ? this.#comparable(form) : message;
  }

  #transaction(form: Form, depth: number): Message {
    const isCrowded = this.#is(0.005);
    const list = (most: number, draw: Draw): Value =>
      Array.from({ length: isCrowded ? 129 : this.#random.below(most + 1) }, draw);
    const operation: Draw = () => this.#operation(form, depth);
    return {
      ...this.#maybe(0.8, { compare: list(3, () => this.#compare()) }),
      ...this.#maybe(0.9, { success: list(3, operation) }),
      ...this.#maybe(0.7, { failure: list(3, operation) }),
    };
  }

  #operation(form: Form, depth: number): Message {
    const draws: Draw[] = [
      () => ({ request_range: this.#rangeInTransaction(form) }),
      () => ({ request_put: this.#put() }),
      () => ({ request_put: this.#put() }),
      () => ({ request_delete_range: this.#deleteInTransaction() }),
      ...(depth > 0 ? [() => ({ request_txn: this.#transaction(form, depth - 1) })] : []),
    ];
    return this.#is(0.01) ? {} : this.#one(draws)();
  }

  #compare(): Message {
    const target = this.#one<readonly [string, Message]>([
      ["VERSION", { version: this.#one(["0", "1", "2", "3"]) }],
      ["CREATE", { create_revision: this.#one(["0", this.#revision()]) }],
      ["MOD", { mod_revision: this.#one(["0", this.#revision()]) }],
      ["VALUE", { value: this.#one(VALUES) }],
      ["LEASE", { lease: this.#one(["0", this.#lease]) }],
    ]);
    return {
      ...this.#keys(),
      ...this.#maybe(0.9, { result: this.#one(["EQUAL", "GREATER", "LESS", "NOT_EQUAL"]) }),
      target: target[0],
      ...this.#maybe(0.95, target[1]),
    };
  }

  #keys(): Message {
    return { key: this.#key, ...this.#maybe(0.5, { range_end: this.#one([...ENDS, ...KEYS]) }) };
  }

  get #key(): string {
    return this.#is(0.01) ? "" : this.#one(KEYS);
  }

  get #lease(): string {
    return this.#one(LEASES);
  }

  #revision(): string {
    const back = this.#random.below(12);
    return this.#is(0.1) ? this.#one(["head+1", "head+2", "head+3", "-1"]) : `head-${back}`;
  }

  #maybe(probability: number, fields: Message): Message {
    return this.#is(probability) ? fields : {};
  }

  #is(probability: number): boolean {
    return chance(this.#random, probability);
  }

  #one<Item>(items: readonly Item[]): Item {
    return pick(this.#random, items);
  }
}

const WEIGHTS = {
  Range: 8,
  Put: 10,
  DeleteRange: 3,
  Txn: 8,
  Compact: 1,
  LeaseGrant: 3,
  LeaseRevoke: 1,
  LeaseKeepAlive: 1,
  LeaseTimeToLive: 1,
  LeaseLeases: 1,
} as const satisfies Partial<Readonly<Record<MethodName, number>>>;

const METHODS = Object.entries(WEIGHTS).flatMap(([name, weight]) =>
  Array<keyof typeof WEIGHTS>(weight).fill(name as keyof typeof WEIGHTS),
);
