/**
 * Lets two workers of GroupMQ do jobs that were added before, and prints how long that took. The
 * arguments are the Redis port, the number of jobs, and the number of groups. `npm run bench --
 * groups` starts it.
 */
import { Queue, Worker } from "groupmq";
import { Redis } from "ioredis";

const CONCURRENCY = 50;
const JOB = { to: "somebody@example.com" };
const [port, jobs, groups] = process.argv.slice(2).map(Number);
const namespace = `jobs-${process.pid}`;
const open = () => new Queue({ redis: new Redis(port, "127.0.0.1"), namespace });

const queue = open();
let added = 0;
async function addJobs() {
  while (added < jobs) await queue.add({ groupId: `group-${added++ % groups}`, data: JOB });
}
await Promise.all(Array.from({ length: CONCURRENCY }, addJobs));

let completed = 0;
const startedMs = performance.now();
for (const own of [queue, open()]) {
  const worker = new Worker({ queue: own, concurrency: CONCURRENCY, handler: async () => {} });
  worker.on("error", (error) => {
    console.error(error.message);
    process.exit(1);
  });
  worker.on("completed", () => {
    completed += 1;
    if (completed < jobs) return;
    process.stdout.write(`${Math.round(performance.now() - startedMs)} ms\n`, () => process.exit());
  });
  void worker.run();
}
