/** One load on three nodes of one build, with the bystanders at the node that gets the load. */
import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { createCluster } from "../../../../loadtest/processes/cluster.ts";
import { outputOf } from "../../../../loadtest/processes/program.ts";
import { Bystander } from "../../support/bystander/bystander.ts";
import type { Renew } from "../../support/bystander/calls.ts";
import { type Cluster, until } from "../../support/cluster-process.ts";
import { overGrpc, overHttp, overRedis } from "./callers.ts";
import type { Harm } from "./harm.ts";
import { type LoadName, NEEDS, startLoad } from "./loads.ts";
import { ThinLink } from "./thin-links.ts";

const THINK_MS = 100;
const CALL_MS_MAX = 15_000;
const COMMAND_SECONDS = 60;
const FIRST_REQUEST_MS_MAX = 60_000;

export async function tryLoad(name: LoadName, script: string, seconds: number): Promise<Harm> {
  const { mbitPerSecond, command } = NEEDS[name] ?? {};
  const links: ThinLink[] = [];
  let leaders = 0;
  const cluster = await createCluster({
    script,
    nodes: 3,
    etcd: true,
    // Leaves the open files to the connections of the load.
    flags: ["--max-watches=100"],
    onLine: (_id, line) => {
      if (line.includes('"event":"leading"')) leaders += 1;
    },
    standBefore: async (_id, peerListen, freePort) => {
      if (mbitPerSecond === undefined) return peerListen;
      const link = new ThinLink(peerListen, mbitPerSecond);
      links.push(link);
      return await link.listen(freePort);
    },
  });
  try {
    cluster.startAll();
    await cluster.settled();
    if (command !== undefined) {
      const args = [script, ...command, "--endpoint", cluster.node(1).client];
      await outputOf({ file: process.execPath, args, directory: tmpdir() }, COMMAND_SECONDS);
    }
    const before = leaders;
    const harm = await standBy(name, cluster, seconds);
    cluster.assertAlive();
    return { ...harm, elections: leaders - before };
  } finally {
    await cluster.endAll("SIGKILL");
    cluster.dispose();
    for (const link of links) link.close();
  }
}

async function standBy(name: LoadName, cluster: Cluster, seconds: number) {
  const node = cluster.node((await cluster.leader()).nodeId);
  const checksDates = NEEDS[name]?.keepsDates === true;
  const callers = [overRedis(node, checksDates), overHttp(node), overGrpc(node)];
  // Without a load, a failure is a fault of this run.
  for (const { read, write, job } of callers) await Promise.all([read(), write(), job()]);
  const load = startLoad(name, cluster, node);
  const bystander = new Bystander();
  const counts = { lostLocks: 0, passed: 0 };
  const repeat = (call: () => Promise<unknown>): void =>
    bystander.repeat(async () => {
      const before = load.finished();
      const late = sleep(CALL_MS_MAX, "no answer", { ref: false }).then(assert.fail);
      await Promise.race([call(), late]).finally(() => {
        counts.passed = Math.max(counts.passed, load.finished() - before);
      });
    }, THINK_MS);
  for (const { read, write, lock, job } of callers) {
    let renew: Renew | undefined;
    const hold = async (): Promise<void> => {
      if (renew === undefined) renew = await lock();
      else if (!(await renew())) {
        renew = undefined;
        counts.lostLocks += 1;
      }
    };
    for (const call of [read, write, hold, job]) repeat(call);
  }
  try {
    const patience = { what: `a request of ${name} succeeds`, limitMs: FIRST_REQUEST_MS_MAX };
    await until(patience, () => (load.finished() > 0 ? true : undefined));
    await sleep(1_000 * seconds);
    const { errors } = await bystander.stop();
    return { ...counts, errors, finished: load.finished() };
  } finally {
    await bystander.stop();
    load.stop();
    for (const { close } of callers) close();
  }
}
