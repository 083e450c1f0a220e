// Options in typed variables, and what they give: kept expiries, own connections and a clean end.
import {
  type AnyEdition,
  type CollectionSettings,
  KvClient,
  type KvClientSettings,
} from "raft-kv/client";
import { type MemorySettings, openKv } from "raft-kv/memory";
import type { createNode, NodeOptions, NodeSettings } from "raft-kv/node";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";
const edition: AnyEdition = "2027b";

let fetches = 0;
globalThis.fetch = new Proxy(fetch, {
  apply(target, self, args) {
    fetches += 1;
    return Reflect.apply(target, self, args);
  },
});

const client: KvClientSettings = { endpoints, edition };
const memory: MemorySettings = { edition };
const nested: MemorySettings = { client: { edition } };
const collection: CollectionSettings = { serializer: false, storeParsed: false };
for (const kv of [new KvClient(client), openKv(":memory:", memory), openKv(":memory:", nested)]) {
  const items = kv.collection<number>("options", undefined, collection);
  await items.put("a", 1, { ttl: "1h" });
  await kv.txn().putItem(items, "a", 2).commit();
  console.log((await kv.get("options/a"))?.ttlMs !== undefined);
  await kv.close();
}
console.log("calls of the global fetch:", fetches);

export function withEdition(options: NodeOptions): Parameters<typeof createNode>[0] {
  const settings: NodeSettings = { ...options, client: { edition: "2027b" } };
  return settings;
}

// `close` releases the lock.
const leader = new KvClient(client);
await leader.elect("options/door", { ttl: "1h" });
await leader.close();
const next = new KvClient(client);
console.log(await next.lock("options/door", async () => "free"));
await next.close();

/* Prints:
true
true
true
calls of the global fetch: 0
free
*/
