// Workers: their options, the errors of a handler, and tracing.
import { subscribe } from "node:diagnostics_channel";
import { setTimeout as sleep } from "node:timers/promises";
import {
  type CallTrace,
  DelayedError,
  type JobHandler,
  KvClient,
  type QueueWorker,
  UnrecoverableError,
  type WorkOptions,
} from "raft-kv/client";

const endpoints = process.env["RAFT_KV_ENDPOINTS"] ?? "";
const kv = new KvClient({ endpoints });

const traced = new Set<CallTrace["operation"]>();
subscribe("tracing:raft-kv:call:start", (call) => traced.add((call as CallTrace).operation));
await kv.getMany(["worked/a"]);

type Mail = { to: string };
const mails = kv.queue<Mail>("worked/mails");
await mails.add({ to: "ann" });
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

// The delays use up no delivery, and the last error leaves one unused.
const hooks = kv.queue<string>("worked/hooks", { maxDeliveries: 2 });
await hooks.add("paid");
let runs = 0;
const errors: string[] = [];
const relay = await hooks.work(
  () => {
    runs += 1;
    throw runs <= 3 ? new DelayedError("10ms") : new UnrecoverableError("gone");
  },
  { onError: (error) => errors.push(Object(error).message) },
);
while ((await hooks.counts()).dead === 0) await sleep(20);
await relay.stop();
console.log("worker:", runs, errors.includes("gone"));

// Node.js 20.15 lacks what tracing needs.
const canTrace = "getBuiltinModule" in process;
console.log("traced:", !canTrace || (traced.has("getMany") && traced.has("job.postpone")));
await kv.close();

/* Prints:
ann false
undefined
worker: 4 true
traced: true
*/
