/** What the compiler accepts of indexes. No call is made. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { type Collection, type CollectionOptions, type Item, KvClient } from "../index.ts";

const order = z.object({
  state: z.enum(["open", "paid"]),
  total: z.number(),
  isGift: z.boolean().default(false),
  coupon: z.string().optional(),
  note: z.string().nullable(),
  at: z.coerce.date(),
  serial: z.bigint(),
  tags: z.array(z.string()),
});
type Order = z.output<typeof order>;

const kv = new KvClient({ endpoints: "127.0.0.1:8001" });
const indexes = {
  byState: { on: ["state", "total"] },
  byPair: { on: ["isGift", "note"], unique: true },
  byCoupon: { on: ["coupon"], optional: true },
} as const;
const orders = kv.collection("orders", order, { indexes });

test("only fields that are stored as their type says can be indexed", () => {
  // @ts-expect-error: no such field.
  assert.throws(() => kv.collection("a", order, { indexes: { i: { on: ["stat"] } } }), /stat/u);
  // @ts-expect-error: it may be absent.
  kv.collection("a", order, { indexes: { i: { on: ["coupon"] } } });
  // @ts-expect-error: a Date.
  kv.collection("a", order, { indexes: { i: { on: ["at"] } } });
  // @ts-expect-error: a bigint.
  kv.collection("a", order, { indexes: { i: { on: ["serial"], optional: true } } });
  // @ts-expect-error: reads would show the default, and the index null.
  kv.collection("a", order, { indexes: { i: { on: ["isGift"], optional: true } } });
  kv.collection("a", order, { indexes: { i: { on: ["state", "note"], optional: true } } });
  // @ts-expect-error: a list.
  kv.collection("a", order, { indexes: { i: { on: ["tags"] } } });
});

test("values and bounds have the types of their fields", () => {
  const calls = async (): Promise<Item<Order> | undefined> => {
    await orders.list("byState", [], { start: "o", end: "p" });
    await orders.list("byState", ["open"], { start: 5, limit: 1 });
    await orders.count("byState", ["open", 5]);
    await orders.count("byCoupon", [null]);
    // @ts-expect-error: no member of the enum.
    await orders.list("byState", ["opne"]);
    // @ts-expect-error: the fields in another order.
    await orders.list("byState", [5, "open"]);
    // @ts-expect-error: a value too many.
    await orders.count("byState", ["open", 5, 5]);
    // @ts-expect-error: the next field is a number.
    await orders.list("byState", ["open"], { start: "5" });
    // @ts-expect-error: there is no next field.
    await orders.count("byState", ["open", 5], { start: 5 });
    // @ts-expect-error: it is never null.
    await orders.count("byState", [null]);
    // @ts-expect-error: no boolean.
    await orders.getBy("byPair", "true", "a");
    // @ts-expect-error: it has no indexes.
    await kv.collection("plain", order).list("byState", []);
    const unchecked = kv.collection("any", undefined, { indexes });
    await unchecked.getBy("byPair", 1, "a");
    const declared = kv.collection<Order, Order, typeof indexes>("orders", undefined, { indexes });
    // @ts-expect-error: without a schema, the values are typed, too.
    await declared.getBy("byPair", 1, "a");
    return orders.getBy("byPair", true, "a", { timeout: "1s" });
  };
  assert.equal(typeof calls, "function");
});

test("a type that names no indexes takes a collection with some", () => {
  const options: CollectionOptions = { storeParsed: true };
  const plain: Collection<Order, z.input<typeof order>> = orders;
  const wider: Collection<unknown> = orders;
  const inferred: Collection<{ readonly n: number }> = kv.collection("n", undefined, options);
  const inline: Collection<{ n: number }> = kv.collection("n", z.object({ n: z.number() }), {
    indexes: { byN: { on: ["n"] } },
  });
  const first = <Value>(items: Collection<Value>) => items.list({ limit: 1 });
  const typed = (): Promise<{ readonly items: readonly Item<{ n: number }>[] }> => first(inline);
  assert.ok([plain, wider, inferred, typed].every(Boolean));
});
