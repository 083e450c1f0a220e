// Strict TypeScript with what 78ae7040 brought: receipts, delays, dead letters and workers.
import {
  type ClaimedJob,
  type JobHandler,
  KvClient,
  type QueueCounts,
  type QueueWorker,
  type WorkOptions,
} from "raft-kv/client";

const kv = new KvClient({ endpoints: process.env["RAFT_KV_ENDPOINTS"] ?? "" });

type Mail = { to: string };
const mails = kv.queue<Mail>("worked/mails", { visibility: "1h", maxDeliveries: 1 });
await mails.add({ to: "ann" });
await mails.add({ to: "bob" }, { delay: "1h" });
const jobs: readonly ClaimedJob<Mail>[] = await mails.receive({ wait: "30s" });
for (const job of jobs) {
  console.log(job.value.to, job.deliveries, typeof job.receipt);
  await job.renew();
  await job.release();
}
const counts: QueueCounts = await mails.counts();
console.log(counts.waiting, counts.delayed, counts.claimed, counts.dead);
console.log(await mails.redrive());

let acknowledged = (): void => {};
const done = new Promise<void>((resolve) => {
  acknowledged = resolve;
});
const handler: JobHandler<Mail> = (job, signal) => console.log(job.value.to, signal.aborted);
const options: WorkOptions<Mail> = { concurrency: 2, onAcknowledged: () => acknowledged() };
const worker: QueueWorker = await mails.work(handler, options);
await done;
await worker.stop();
console.log(worker.lastError());

const files = kv.queue<Uint8Array>("worked/files");
await files.add(Uint8Array.of(1, 255));
for (const job of await files.receive({ wait: "30s" })) {
  console.log(job.value instanceof Uint8Array, job.value.join());
  await job.acknowledge();
}
await kv.close();

/* Prints:
ann 1 string
0 1 0 1
1
ann false
undefined
true 1,255
*/
