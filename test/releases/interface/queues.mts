// Jobs that a program claims by itself: receipts, delays, dead letters and lists.
import {
  type ClaimedJob,
  type Job,
  KvClient,
  type ListedJob,
  type Queue,
  type QueueCounts,
} from "raft-kv/client";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";
const kv = new KvClient({ endpoints });

const letters: Queue<{ to: string }> = kv.queue("claimed/letters", { visibility: "1m" });
await letters.add({ to: "ann" });
const job: Job<{ to: string }> | undefined = await letters.claim({ wait: "30s" });
console.log(job?.value.to, job?.deliveries, await letters.renew(job?.id ?? ""));
await letters.acknowledge(job?.id ?? "");

type Mail = { to: string };
const mails = kv.queue<Mail>("claimed/mails", { visibility: "1h", maxDeliveries: 1 });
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

const files = kv.queue<Uint8Array>("claimed/files");
await files.add(Uint8Array.of(1, 255));
for (const job of await files.receive({ wait: "30s" })) {
  console.log(job.value instanceof Uint8Array, job.value.join());
  await job.acknowledge();
}

const serializer = {
  stringify: (value: unknown): string => String(Number(value)),
  parse: (text: string): unknown => new Date(Number(text)),
};
const dates = kv.queue<Date>("claimed/dates", { serializer });
await dates.add(new Date(0));
for (const job of await dates.receive({ wait: "30s" })) console.log(job.value.toISOString());

const timed = kv.queue<string>("claimed/timed", { visibility: "1h" });
await timed.add("now");
await timed.add("later", { delay: "1h" });
await timed.receive({ wait: "30s" });
const delayed: readonly ListedJob<string>[] = await timed.list("delayed", { limit: 5_000 });
for (const job of delayed) console.log(job.value, (job.dueInMs ?? 0) > 0);
for (const job of await timed.list("claimed")) console.log(job.value, (job.expiresInMs ?? 0) > 0);

const greetings = kv.queue<string>("claimed/greetings");
for (const job of ["first", "second"]) {
  console.log((await greetings.addOnce("welcome", job, { ttl: "1h" })).added);
}
console.log((await kv.get("claimed/greetings:once/welcome")) !== undefined);
const id = await greetings.add("later", { delay: "1h" });
console.log(await greetings.promote(id ?? ""), await greetings.empty());

// JSON would lose the contents of this job.
try {
  await kv.queue("claimed/sets").add({ to: new Set(["ann"]) });
} catch (error) {
  console.log(Object(error).code);
}
await kv.close();

/* Prints:
ann 1 true
ann 1 string
0 1 0 1
1
true 1,255
1970-01-01T00:00:00.000Z
later true
now true
true
false
true
true 2
INVALID_ARGUMENT
*/
