/**
 * Adds jobs with one attempt to a queue of BullMQ, and does them, all at the port in the argument.
 * Prints "done" for each job, and anything that goes wrong. Ends after its standard input, with the
 * counts as JSON.
 */
import { once } from "node:events";
import { setTimeout as sleep } from "node:timers/promises";
import { Queue, Worker } from "bullmq";

const PRODUCERS = 8;
const BACKLOG_MAX = 100;

const connection = { host: "127.0.0.1", port: Number(process.argv[2]) };
const counts = { added: 0, runs: 0, completed: 0, errors: 0 };
const complain = (error) => {
  counts.errors += 1;
  console.error(error.message);
};
const queue = new Queue("jobs", { connection }).on("error", complain);
const work = async () => {
  counts.runs += 1;
};
const worker = new Worker("jobs", work, { connection, concurrency: 20 }).on("error", complain);
worker.on("failed", (_job, error) => complain(error));
worker.on("completed", () => {
  counts.completed += 1;
  console.log("done");
});

let isOver = false;
async function produce() {
  while (!isOver) {
    if (counts.added - counts.runs > BACKLOG_MAX) await sleep(5);
    else
      await queue.add("mail", {}, { removeOnComplete: true }).then(() => counts.added++, complain);
  }
}
const producers = Array.from({ length: PRODUCERS }, produce);
await once(process.stdin.resume(), "end");
isOver = true;
await Promise.all(producers);
while ((await queue.getJobCountByTypes("waiting", "active")) > 0) await sleep(50);
await worker.close();
console.log(JSON.stringify({ ...counts, failed: await queue.getFailedCount() }));
await queue.close();
