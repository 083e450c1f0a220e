/**
 * Adds delayed jobs while no worker runs, and starts one when all are due. Prints how many BullMQ
 * has done, or how many the scheduler of Bull or Bee-Queue has moved to the queue.
 */
import { setTimeout as sleep } from "node:timers/promises";

const [port, count] = process.argv.slice(2, 4).map(Number);
const redis = { host: "127.0.0.1", port };
const DELAY_MS = 500;
/** BullMQ moves a thousand due jobs with each fetch, and begins when it has fetched 200. */
const STUCK_MS = 30_000 + count;

async function addAll(addSome) {
  for (let at = 0; at < count; at += 1_000) {
    await addSome(Array.from({ length: Math.min(1_000, count - at) }, () => ({})));
  }
  await sleep(2 * DELAY_MS);
}

/** Each returns how to ask for the progress. */
const LIBRARIES = {
  async bullmq() {
    const { Queue, Worker } = await import("bullmq");
    const queue = new Queue("due", { connection: redis });
    const opts = { delay: DELAY_MS, removeOnComplete: true };
    await addAll((jobs) => queue.addBulk(jobs.map((data) => ({ name: "job", data, opts }))));
    const done = new Set();
    new Worker("due", async () => {}, { connection: redis, concurrency: 200 })
      .on("completed", ({ id }) => done.add(id))
      .on("error", (error) => console.error(error.message));
    return () => done.size;
  },
  async bull() {
    const { default: Bull } = await import("bull");
    const queue = new Bull("due", { redis });
    const opts = { delay: DELAY_MS };
    await addAll((jobs) => queue.addBulk(jobs.map((data) => ({ data, opts }))));
    await queue.updateDelayTimer();
    return () => queue.getWaitingCount();
  },
  async "bee-queue"() {
    const { default: Bee } = await import("bee-queue");
    const queue = new Bee("due", { redis, isWorker: false, getEvents: false });
    const delayed = (data) => queue.createJob(data).delayUntil(Date.now() + DELAY_MS);
    await addAll((jobs) => queue.saveAll(jobs.map(delayed)));
    // Only a worker looks for due jobs. This one never finishes its first.
    new Bee("due", { redis, activateDelayedJobs: true }).process(() => new Promise(() => {}));
    return async () => {
      const { waiting, active } = await queue.checkHealth();
      return waiting + active;
    };
  },
};

const progress = await LIBRARIES[process.argv[4]]();
let done = 0;
let sinceMs = Date.now();
while (done < count && Date.now() - sinceMs < STUCK_MS) {
  await sleep(200);
  const now = await progress();
  if (now > done) {
    done = now;
    sinceMs = Date.now();
  }
}
process.stdout.write(`${done}\n`, () => process.exit(0));
