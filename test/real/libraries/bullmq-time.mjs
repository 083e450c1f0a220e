/**
 * Adds jobs to a queue of BullMQ while two workers do them, and prints how long that took. The
 * arguments are the Redis port, the number of jobs, and `backlog` to add them untimed or `bulk` to
 * add them with `addBulk`. With `add` it only adds them, and with `process` it only does them.
 * `npm run bench -- large` and `commands` start it.
 */
import { Queue, Worker } from "bullmq";

// An error of ioredis contains the whole script, behind which nobody would find its message.
process.on("uncaughtException", (error) => {
  console.error(error.message);
  process.exit(1);
});

const CONCURRENCY = 50;
const JOBS_PER_BULK = 500;
const JOB = {
  name: "mail",
  data: { to: "somebody@example.com" },
  opts: { removeOnComplete: true },
};
const [port, jobs] = process.argv.slice(2).map(Number);
const way = process.argv[4];
const options = { connection: { host: "127.0.0.1", port } };
const queue = new Queue("jobs", options);
const workers = [1, 2].map(
  () =>
    new Worker("jobs", async () => {}, { ...options, concurrency: CONCURRENCY, autorun: false }),
);
await Promise.all([queue, ...workers].map((one) => one.waitUntilReady()));

let added = 0;
let completed = 0;
if (way === "backlog" || way === "add") await addSingly();
if (way === "add") process.exit();
const startedMs = performance.now();
for (const worker of workers) {
  void worker.run();
  worker.on("completed", () => {
    completed += 1;
    if (completed < jobs) return;
    process.stdout.write(`${Math.round(performance.now() - startedMs)} ms\n`, () => process.exit());
  });
}

async function addJobs() {
  while (added < jobs) {
    added += 1;
    await queue.add(JOB.name, JOB.data, JOB.opts);
  }
}

function addSingly() {
  return Promise.all(Array.from({ length: CONCURRENCY }, addJobs));
}

async function addInBulk() {
  for (; added < jobs; added += JOBS_PER_BULK)
    await queue.addBulk(Array(Math.min(JOBS_PER_BULK, jobs - added)).fill(JOB));
}

if (way === "bulk") await addInBulk();
else if (way !== "process") await addSingly();
