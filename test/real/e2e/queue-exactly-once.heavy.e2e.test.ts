/** A job has its effect once, while workers and leaders are killed and paused. */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { test } from "node:test";
import { build } from "esbuild";
import { sized } from "../../../raft/testing/sized.ts";
import { clientOf, disturbLeader, ROOT, until, withCluster } from "../support/cluster-process.ts";

const JOBS = sized(1_200, 10_000);
const JOBS_PER_CALL = 500;
const WORKERS = 3;
const ROUNDS = [
  { worker: "SIGKILL", leader: "SIGKILL" },
  { worker: "SIGSTOP", leader: "SIGSTOP" },
  { worker: "SIGKILL", leader: "SIGSTOP" },
  { worker: "SIGSTOP", leader: "SIGKILL" },
] as const;
const ROUND_MS_MAX = 180_000;

/** A job with a signal kills or pauses its first worker, which also holds other jobs then. */
const WORKER = `
  import { KvClient } from "./clients/index.ts";
  const kv = new KvClient({ endpoints: process.argv[2], timeout: "1m" });
  const worker = await kv.queue("jobs", { visibility: "2s" }).work(
    ({ value: { number, signal }, deliveries }, _signal, txn) => {
      txn.add("count", 1).add("sum", number);
      if (deliveries > 1) txn.add("repeated", 1);
      else if (signal) process.kill(process.pid, signal);
    },
    { concurrency: 20 },
  );
  process.stdin.resume().on("end", () => worker.stop().then(() => kv.close()));`;

test(`${JOBS} jobs add to a counter exactly ${JOBS} times`, async (context) => {
  await withCluster({ nodes: 3 }, async (cluster) => {
    const outfile = join(cluster.node(1).directory, "..", "worker.mjs");
    const stdin = { contents: WORKER, resolveDir: ROOT };
    await build({ stdin, outfile, bundle: true, format: "esm", platform: "node" });
    const start = (): ChildProcess =>
      spawn(process.execPath, [outfile, cluster.endpoints.join()], {
        stdio: ["pipe", "inherit", "inherit"],
      });
    let workers = Array.from({ length: WORKERS }, start);
    context.after(() => {
      for (const worker of workers) worker.kill("SIGKILL");
    });
    const kv = clientOf(cluster);
    const patient = { timeoutMs: ROUND_MS_MAX };
    const numberAt = async (key: string) => Number((await kv.get(key, patient))?.value ?? 0);
    const counted = (least: number) =>
      until({ what: `${least} jobs are done`, limitMs: ROUND_MS_MAX }, async () =>
        (await numberAt("count")) >= least ? true : undefined,
      );
    const share = JOBS / ROUNDS.length;
    for (const [round, faults] of ROUNDS.entries()) {
      const jobs = Array.from({ length: share }, (_, at) => ({
        number: round * share + at + 1,
        signal: at === share / 2 ? faults.worker : undefined,
      }));
      for (let at = 0; at < share; at += JOBS_PER_CALL)
        await kv.queue("jobs").addMany(jobs.slice(at, at + JOBS_PER_CALL), patient);
      await counted(round * share + 1);
      await disturbLeader(cluster, faults.leader, ROUND_MS_MAX);
      await counted((round + 1) * share);
      // A paused worker now commits the jobs that others have done meanwhile.
      for (const worker of workers) worker.kill("SIGCONT");
      workers = workers.map((worker) => (worker.signalCode === null ? worker : start()));
    }
    const ends = workers.map((worker) => once(worker, "exit"));
    for (const worker of workers) worker.stdin?.end();
    await Promise.all(ends);
    assert.equal(await numberAt("count"), JOBS);
    assert.equal(await numberAt("sum"), (JOBS * (JOBS + 1)) / 2);
    assert.equal((await kv.elements("jobs", patient))?.length, 0);
    assert.ok((await numberAt("repeated")) >= ROUNDS.length);
    await kv.close();
  });
});
