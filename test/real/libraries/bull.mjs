/** Adds jobs to a queue of Bull, and does them, as jobs.mjs describes. */
import Bull from "bull";
import { addJobs, connectionOf, STALLING, work } from "./jobs.mjs";

function open(first) {
  const queue = new Bull("jobs", { redis: connectionOf(first), settings: STALLING });
  queue.on("error", () => {});
  return queue;
}

// Bull does not catch all errors of lost connections.
process.on("unhandledRejection", () => {});
const queue = open(0);
for (const first of [1, 2]) open(first).process(10, work);
await addJobs((jobId) => queue.add({}, { jobId }));
