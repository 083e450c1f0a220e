// Strict TypeScript with what 0.9.0 brought: the edition "2027b", and more options for items.
import { setTimeout as sleep } from "node:timers/promises";
import { KvClient } from "raft-kv/client";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";
const kv = new KvClient({ endpoints, edition: "2027b" });
const earlier = new KvClient({ endpoints, edition: 2027 });

async function codeOf(call: () => unknown): Promise<unknown> {
  try {
    await call();
    return "accepted";
  } catch (error) {
    return Object(error).code;
  }
}

// The edition includes 2027, and has its own connections.
let fetches = 0;
globalThis.fetch = new Proxy(fetch, {
  apply(target, self, args) {
    fetches += 1;
    return Reflect.apply(target, self, args);
  },
});
const direct = new KvClient({ endpoints, edition: "2027b" });
await direct.putJson("2027b/visits", 1, { ttl: "1h" });
await direct.updateJson<number>("2027b/visits", (count = 0) => count + 1);
console.log("update:", (await direct.get("2027b/visits"))?.ttlMs !== undefined, fetches);
await direct.close();

// The hours that remain of ten after a `putItem`.
async function hoursAfter(client: KvClient, options: { keepExpiry?: boolean; ttl?: "1h" }) {
  const carts = client.collection<number>("2027b/carts");
  await carts.put("ann", 1, { ttl: "10h" });
  await client.txn().putItem(carts, "ann", 2, options).commit();
  const ttlMs = (await client.get("2027b/carts/ann"))?.ttlMs;
  return ttlMs === undefined ? "none" : Math.round(ttlMs / 3_600_000);
}
for (const options of [
  {},
  { keepExpiry: true },
  { keepExpiry: false },
  { ttl: "1h" },
  { keepExpiry: true, ttl: "1h" },
] as const) {
  console.log(options, await hoursAfter(kv, options), await hoursAfter(earlier, options));
}

// A handler runs again if its `ifItem` fails.
const stock = kv.collection<number>("2027b/stock");
const orders = kv.queue<number>("2027b/orders");
await stock.put("plums", 1);
await orders.add(3);
let runs = 0;
const worker = await orders.work(async (_job, _signal, txn) => {
  const item = await stock.get("plums");
  runs += 1;
  if (runs === 1) await stock.put("plums", 10);
  txn.ifItem(stock, "plums", item).putItem(stock, "plums", (item?.value ?? 0) - 3);
});
for (;;) {
  const { waiting, claimed } = await orders.counts();
  if (waiting + claimed === 0) break;
  await sleep(20);
}
await worker.stop();
console.log("worker:", runs, (await stock.get("plums"))?.value);

// What would be lost is refused.
const staged = kv.database(1).collection<number>("2027b/stock");
console.log("database:", await codeOf(() => kv.txn().putItem(staged, "plums", 1).commit()));
console.log("job:", await codeOf(() => kv.queue("2027b/mails").add({ to: new Set(["ann"]) })));

// A collection stores JSON although its client has a serializer.
const serializer = {
  stringify: (value: unknown) => `v1:${JSON.stringify(value)}`,
  parse: (text: string) => JSON.parse(text.slice("v1:".length)),
};
const serializing = new KvClient({ endpoints, edition: "2027b", serializer });
await serializing.collection("2027b/text").put("a", [1]);
await serializing.collection("2027b/json", undefined, { serializer: false }).put("a", [1]);
console.log((await kv.get("2027b/text/a"))?.value, (await kv.get("2027b/json/a"))?.value);

for (const client of [kv, earlier, serializing]) await client.close();

/* Prints:
update: true 0
{} 10 none
{ keepExpiry: true } 10 10
{ keepExpiry: false } none none
{ ttl: '1h' } 1 1
{ keepExpiry: true, ttl: '1h' } 10 1
worker: 2 7
database: INVALID_ARGUMENT
job: INVALID_ARGUMENT
v1:[1] [ 1 ]
*/
