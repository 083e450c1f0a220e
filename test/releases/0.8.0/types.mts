// Strict TypeScript with what 0.8.0 brought: the edition, typed items, and more calls of schedules.
import { KvClient, SKIP } from "raft-kv/client";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";
const kv = new KvClient({ endpoints, edition: 2027 });

await kv.putJson("edition/visits", 1, { ttl: "1h" });
await kv.updateJson<number>("edition/visits", (count = 0) => count + 1);
console.log((await kv.get("edition/visits"))?.ttlMs !== undefined);

const stock = kv.collection<{ count: number }>("edition/stock/");
await stock.put("plums", { count: 1 });
const { succeeded } = await kv
  .txn()
  .ifItem(stock, "plums", await stock.get("plums"))
  .deleteItem(stock, "plums")
  .putItem(stock, "pears", { count: 2 })
  .putJson("edition/order", ["pears"])
  .commit();
console.log(succeeded);
for await (const event of stock.watch({ snapshot: true })) {
  if (event.kind === "snapshot") console.log(event.items.map(({ value }) => value.count));
  if (event.kind === "synced") break;
}

const reports = kv.queue<string>("edition/reports");
const schedule = await reports.schedule("sales", (date) => (date.getDay() === 0 ? SKIP : "sales"), {
  next: () => new Date("2099-01-31"),
  giveUpAfter: "1h",
});
console.log((await reports.schedules()).map(({ name }) => name));
await schedule.stop();
console.log(await schedule.ended);

// With the edition, `close` releases the lock.
await kv.elect("edition/door", { ttl: "1h" });
await kv.close();
const other = new KvClient({ endpoints, edition: 2027 });
console.log(await other.lock("edition/door", async () => "free"));
await other.close();

/* Prints:
true
true
[ 2 ]
[ 'sales' ]
stopped
free
*/
