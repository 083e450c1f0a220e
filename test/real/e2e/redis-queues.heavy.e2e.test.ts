/** Runs job queues that were made for Redis, as they are. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { sized } from "../../../raft/testing/sized.ts";
import { QUEUES } from "../runs/queues/queues.ts";
import { runQueue } from "../runs/queues/run.ts";
import { threeNodes } from "../runs/queues/servers.ts";
import { STEADY_LEADER, withCluster } from "../support/cluster-process.ts";
import { inPython, LIBRARIES, skipWithout } from "../support/redis/libraries.ts";

/** The queues look for delayed and lost jobs every few seconds. */
const LIMIT_MS = 120_000;

const BEE = `
import Queue from "bee-queue";

const [first, second] = process.argv.slice(1);
const producer = new Queue("mail", { redis: { port: first }, isWorker: false });
const worker = new Queue("mail", { redis: { port: second }, activateDelayedJobs: true });
let attempts = 0;
worker.process(async ({ data }) => {
  attempts += 1;
  if (attempts === 1) throw new Error("once more");
  return data.number * 2;
});
const results = [1, 2, 3].map(async (number) => {
  const job = producer.createJob({ number }).retries(1);
  if (number === 2) job.delayUntil(Date.now() + 100);
  const done = new Promise((resolve) => job.on("succeeded", resolve));
  await job.save();
  return await done;
});
console.log(...await Promise.all(results), attempts);
process.exit();
`;

const celery = inPython("celery-mail.py", "celery", "redis");
const django = inPython("django-cache.py", "django_redis");
const hasSidekiq = canRun("ruby", "-e", 'require "sidekiq"') && canRun("sidekiq", "--version");

function canRun(command: string, ...words: readonly string[]): boolean {
  return spawnSync(command, words).status === 0;
}

test("no job is lost when nodes are killed", async (context) => {
  for (const [name, { command, skip }] of Object.entries(QUEUES)) {
    // RQ starts a process for each job, and Celery does one task at a time.
    const jobs = name === "rq" || name === "celery" ? sized(16, 40) : sized(60, 300);
    // Celery loses the task that a worker is taking from the killed node (docs/redis-queues.md).
    // BullMQ has its own tests with kills.
    const kills = name === "celery" || name === "bullmq" ? 0 : 2;
    await context.test(kills === 0 ? `${name}, without a kill` : name, { skip }, async () => {
      const options = { command, jobs, kills, moment: "calm", seed: 1 } as const;
      const { added, missing } = await runQueue({ ...options, servers: threeNodes("any") });
      assert.equal(added, jobs);
      assert.deepEqual(missing, []);
    });
  }
});

test("other queues, and a cache, work as they are", async (context) => {
  await withCluster({ nodes: 3, flags: STEADY_LEADER }, async (cluster) => {
    const ports = [1, 2].map((id) => cluster.node(id).redis.split(":")[1] ?? "");
    const [first, second] = ports.map((port) => ({ ...process.env, REDIS_PORT: port }));
    const run = async ([file = "", ...words]: readonly string[]): Promise<string> => {
      const child = spawn(file, [...words, ...ports], {
        cwd: LIBRARIES,
        env: first,
        stdio: ["ignore", "pipe", "inherit"],
        timeout: LIMIT_MS,
      });
      return (await text(child.stdout)).trim();
    };
    const skip = skipWithout("bee-queue");
    await context.test("bee-queue", { skip }, async () => {
      assert.equal(await run([process.execPath, "--input-type=module", "-e", BEE]), "2 4 6 4");
    });
    await context.test("Celery", { skip: celery.skip }, async () => {
      assert.equal(await run(celery.command), "8\n12");
    });
    await context.test("django-redis", { skip: django.skip }, async () => {
      const line = "3 {'b': {'two': 2}} True";
      assert.equal(await run(django.command), `${line}\n${line}`);
    });
    const needsRuby = hasSidekiq ? false : "needs Ruby and Sidekiq (ruby-sidekiq in Debian)";
    await context.test("Sidekiq", { skip: needsRuby }, async () => {
      const words = ["-r", "./sidekiq-mail.rb", "-c", "2"];
      const worker = spawn("sidekiq", words, { cwd: LIBRARIES, env: second, stdio: "ignore" });
      try {
        assert.equal(await run(["ruby", "sidekiq-mail.rb"]), "0 1 2 3");
      } finally {
        worker.kill("SIGKILL");
      }
    });
  });
});
