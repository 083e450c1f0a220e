// Which writes keep the expiry of a key.
import { KvClient } from "raft-kv/client";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";
const kv = new KvClient({ endpoints });

await kv.put("timed/key", "a", { ttl: "1h" });
await kv.put("timed/key", "b", { keepExpiry: true });
await kv.update("timed/key", (entry) => `${entry?.value}c`);
const updated = await kv.get("timed/key");
console.log(updated?.value, updated?.ttlMs !== undefined);

await kv.putJson("timed/visits", 1, { ttl: "1h" });
console.log(await kv.updateJson<number>("timed/visits", (count = 0) => count + 1));
console.log((await kv.get("timed/visits"))?.ttlMs !== undefined);

// The hours that remain of ten after a `putItem`.
async function hoursAfter(options: { keepExpiry?: boolean; ttl?: "1h" }) {
  const carts = kv.collection<number>("timed/carts");
  await carts.put("ann", 1, { ttl: "10h" });
  await kv.txn().putItem(carts, "ann", 2, options).commit();
  const ttlMs = (await kv.get("timed/carts/ann"))?.ttlMs;
  return ttlMs === undefined ? "none" : Math.round(ttlMs / 3_600_000);
}
for (const options of [
  {},
  { keepExpiry: true },
  { keepExpiry: false },
  { ttl: "1h" },
  { keepExpiry: true, ttl: "1h" },
] as const) {
  console.log(options, await hoursAfter(options));
}
await kv.close();

/* Prints:
bc true
2
true
{} 10
{ keepExpiry: true } 10
{ keepExpiry: false } none
{ ttl: '1h' } 1
{ keepExpiry: true, ttl: '1h' } 10
*/
