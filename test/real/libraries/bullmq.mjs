/** Adds jobs to a queue of BullMQ, and does them, as jobs.mjs describes. */
import { Queue, Worker } from "bullmq";
import { addJobs, connectionOf, STALLING, work } from "./jobs.mjs";

const queue = new Queue("jobs", { connection: connectionOf(0) });
const workers = [1, 2].map(
  (first) =>
    new Worker("jobs", work, { connection: connectionOf(first), concurrency: 10, ...STALLING }),
);
for (const one of [queue, ...workers]) one.on("error", () => {});
await addJobs((jobId) => queue.add("mail", {}, { jobId }));
