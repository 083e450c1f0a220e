// Options in typed variables, and what they give: kept expiries, own connections and a clean end.
import { type CollectionOptions, KvClient, type KvClientOptions } from "raft-kv/client";
import { type MemoryOptions, openKv } from "raft-kv/memory";
import type { createNode, NodeOptions } from "raft-kv/node";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";

let fetches = 0;
globalThis.fetch = new Proxy(fetch, {
  apply(target, self, args) {
    fetches += 1;
    return Reflect.apply(target, self, args);
  },
});

const client: KvClientOptions = { endpoints };
const memory: MemoryOptions = { valueBytesMax: 1024 };
const nested: MemoryOptions = { client: { timeout: "20s" } };
const collection: CollectionOptions = { serializer: false, storeParsed: false };
for (const kv of [new KvClient(client), openKv(":memory:", memory), openKv(":memory:", nested)]) {
  const items = kv.collection<number>("options", undefined, collection);
  await items.put("a", 1, { ttl: "1h" });
  await kv.txn().putItem(items, "a", 2).commit();
  console.log((await kv.get("options/a"))?.ttlMs !== undefined);
  await kv.close();
}
console.log("calls of the global fetch:", fetches);

export function withTimeout(options: NodeOptions): Parameters<typeof createNode>[0] {
  const changed: NodeOptions = { ...options, client: { timeout: "20s" } };
  return changed;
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
