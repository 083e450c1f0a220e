/** Runs a queue of BullMQ with two workers while the node that they use is killed. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { sized } from "../../../raft/testing/sized.ts";
import { PATIENCE_MS, until, withCluster } from "../support/cluster-process.ts";
import { LIBRARIES, skipWithout } from "../support/redis/libraries.ts";
import { snippetsOf } from "../support/snippets.ts";

const JOBS = sized(120, 300);

/** It prints how many jobs are done when it is time to kill a node, and at the end. */
const PROGRAM = `
import { Queue, QueueEvents, Worker } from "bullmq";

const sentinels = process.argv.slice(1).map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const connection = { name: "mymaster", sentinels, maxRetriesPerRequest: null };
const done = new Map();
const options = { connection, concurrency: 5, lockDuration: 5_000, stalledInterval: 2_000 };
const work = async ({ data }) => {
  done.set(data.number, (done.get(data.number) ?? 0) + 1);
  if (done.size === ${JOBS / 3}) console.log("busy");
};
const queue = new Queue("mails", { connection });
const events = new QueueEvents("mails", { connection });
const completed = new Set();
events.on("completed", ({ jobId }) => completed.add(jobId));
await events.waitUntilReady();
const workers = [1, 2].map(() => new Worker("mails", work, options));
const told = () => false;
for (const one of [queue, events, ...workers]) one.on("error", told);
const pause = () => new Promise((resolve) => setTimeout(resolve, 100));
// A job with the id of an earlier one is not added again.
const add = async (number) => {
  const job = { jobId: "job-" + number, attempts: 3 };
  while (!(await queue.add("mail", { number }, job).catch(told))) await pause();
};
for (let first = 0; first < ${JOBS}; first += 20) {
  await Promise.all(Array.from({ length: 20 }, (_, at) => add(first + at)));
}
const isOver = async () => {
  const { completed: ended = 0 } = await queue.getJobCounts("completed").catch(() => ({}));
  return ended === ${JOBS} && completed.size === ${JOBS};
};
while (!(await isOver())) await pause();
console.log("done " + done.size);
process.exit();
`;

const skip = skipWithout("bullmq");

test("a queue of BullMQ completes each job when a node is killed", { skip }, async () => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    const ports = [1, 2, 3].map((id) => cluster.node(id).redis.split(":")[1] ?? "");
    const child = spawn(process.execPath, ["--input-type=module", "-e", PROGRAM, ...ports], {
      cwd: LIBRARIES,
      stdio: ["ignore", "pipe", "inherit"],
      timeout: 8 * PATIENCE_MS,
    });
    const said = createInterface(child.stdout)[Symbol.asyncIterator]();
    assert.equal((await said.next()).value, "busy");
    // The first Sentinel is also the node that the clients use.
    cluster.process(1).signal("SIGKILL");
    await cluster.process(1).exited;
    cluster.start(1);
    assert.equal((await said.next()).value, `done ${JOBS}`);
  });
});

test("the queue of docs/redis-queues.md goes on whichever node is killed", { skip }, async () => {
  const shown =
    snippetsOf("docs/redis-queues.md").find(({ text }) => text.includes('"bullmq"'))?.text ?? "";
  await withCluster({ nodes: 3, sentinel: true }, async (cluster) => {
    const ports = cluster.nodes.map(({ sentinel }) => sentinel.split(":")[1] ?? "");
    // Only the ports differ from those of `npm start`.
    const program = shown.replace("26391, 26392, 26393", ports.join());
    assert.notEqual(program, shown);
    const child = spawn(process.execPath, ["--input-type=module", "-e", program], {
      cwd: LIBRARIES,
      env: { ...process.env, FORCE_COLOR: "0" },
      stdio: ["ignore", "pipe", "pipe"],
    });
    let newestMs = 0;
    let complaints = "";
    createInterface(child.stdout).on("line", (line) => {
      newestMs = Math.max(newestMs, Number(/^sent (\d+)$/u.exec(line)?.[1] ?? 0));
    });
    child.stderr.on("data", (chunk: Buffer) => {
      complaints += chunk.toString();
    });
    const doesNewJob = async (): Promise<void> => {
      const sinceMs = Date.now();
      await until({ what: "a new job is done", limitMs: 6 * PATIENCE_MS }, () => {
        assert.equal(child.exitCode, null, complaints);
        return newestMs > sinceMs || undefined;
      });
    };
    try {
      await doesNewJob();
      for (const { id } of cluster.nodes) {
        await cluster.end(id, "SIGKILL");
        await doesNewJob();
        cluster.start(id);
        await cluster.settled(3 * PATIENCE_MS);
      }
    } finally {
      child.kill("SIGKILL");
    }
  });
});
