/** Adds jobs to a queue of BullMQ, and does them, as jobs.mjs describes. */
import { Queue, Worker } from "bullmq";
import { addJobs, connectionOf, STALLING, work } from "./jobs.mjs";

// By default, a worker rests for 15 seconds after an error, and would miss the next kills.
const options = { concurrency: 50, runRetryDelay: 200, ...STALLING };
const open = (first) => ({ connection: { ...connectionOf(first), retryStrategy: () => 100 } });
const queue = new Queue("jobs", open(0));
const workers = [1, 2].map((first) => new Worker("jobs", work, { ...open(first), ...options }));
for (const one of [queue, ...workers]) one.on("error", () => {});
await addJobs((jobId) => queue.add("mail", {}, { jobId, removeOnComplete: true }));
