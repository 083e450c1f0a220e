/** Finds the methods of the client, for tests that must cover all of them. Queues are left out. */
import type { KvClient } from "../kv-client.ts";

type Method = (...args: readonly unknown[]) => unknown;

const OF_INDEXES = /^collection\.(?:createIndexes|getBy|count)$/u;

/** The names are those of the manual, such as `kv.admin.tokens` and `txn.put`. */
export function methodsOf(kv: KvClient): ReadonlyMap<string, Method> {
  const owners: Readonly<Record<string, () => object>> = {
    kv: () => kv,
    "kv.admin": () => kv.admin,
    "kv.members": () => kv.members,
    txn: () => kv.txn(),
    collection: () => kv.collection("c"),
    counter: () => kv.counter("c/k"),
  };
  const indexed = () =>
    kv.collection("c", undefined, { indexes: { i: { on: ["f"], unique: true } } });
  const methods = new Map<string, Method>();
  for (const [prefix, owner] of Object.entries(owners)) {
    const members = Object.getOwnPropertyDescriptors(Object.getPrototypeOf(owner()));
    for (const [name, { value }] of Object.entries(members)) {
      if (name === "constructor" || typeof value !== "function") continue;
      methods.set(`${prefix}.${name}`, (...args) =>
        value.apply((OF_INDEXES.test(`${prefix}.${name}`) ? indexed : owner)(), args),
      );
    }
  }
  return methods;
}
