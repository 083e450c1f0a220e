// Jobs that transactions add and acknowledge, and their failures.
import { setTimeout as sleep } from "node:timers/promises";
import {
  type JobFailure,
  type JobState,
  KvClient,
  type ListedJob,
  type ListedQueue,
  type TransactionHandler,
} from "raft-kv/client";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";
const kv = new KvClient({ endpoints });

type Bill = { cents: number };
const bills = kv.queue<Bill>("ordered/bills", { visibility: "1h", maxDeliveries: 1 });
await bills.addMany([{ cents: 1 }, { cents: 2 }]);
await bills.add({ cents: 4 }, { at: new Date("2099-01-31T09:00:00Z") });
for (const job of await bills.receive({ wait: "30s" })) await job.release({ error: "declined" });
for (const job of await bills.receive({ wait: "30s" })) {
  await kv
    .txn()
    .add("ordered/sum", job.value.cents)
    .acknowledge("ordered/bills", job.receipt)
    .commit();
}

const state: JobState = "dead";
const dead: readonly ListedJob<Bill>[] = await bills.list(state, { limit: 10 });
const failure: JobFailure | undefined = dead[0]?.failure;
console.log(failure?.error, failure?.deliveries);
const queues: readonly ListedQueue[] = await kv.queues("ordered/");
for (const queue of queues) console.log(queue.key, queue.delayed, queue.dead);
console.log(await bills.redrive({ ids: dead.map(({ id }) => id) }));

await kv
  .txn()
  .ifAbsent("ordered/1")
  .put("ordered/1", "new")
  .enqueue("ordered/bulk", { cents: 8 })
  .commit();
let onAcknowledged = (): void => {};
const done = new Promise<void>((resolve) => {
  let left = 2;
  onAcknowledged = () => {
    left -= 1;
    if (left === 0) resolve();
  };
});
const handler: TransactionHandler<Bill> = (job, _signal, txn) => {
  console.log(job.queue, job.value.cents);
  txn.add("ordered/sum", job.value.cents);
};
const worker = await bills.work(handler, { or: ["ordered/bulk"], timeLimit: "5m", onAcknowledged });
await done;
await worker.stop();
console.log((await kv.get("ordered/sum"))?.value);

// A handler runs again if its `ifItem` fails.
const stock = kv.collection<number>("sold/stock");
const orders = kv.queue<number>("sold/orders");
await stock.put("plums", 1);
await orders.add(3);
let runs = 0;
const seller = await orders.work(async (_job, _signal, txn) => {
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
await seller.stop();
console.log("worker:", runs, (await stock.get("plums"))?.value);
await kv.close();

/* Prints:
declined 1
ordered/bills 1 1
1
ordered/bills 1
ordered/bulk 8
11
worker: 2 7
*/
