/** One load on three nodes of one build, with the bystanders at the node that gets the load. */
import { tmpdir } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { createCluster } from "../../../../loadtest/processes/cluster.ts";
import { outputOf } from "../../../../loadtest/processes/program.ts";
import { type Cluster, until } from "../../support/cluster-process.ts";
import { type Bystander, overGrpc, overHttp, overRedis } from "./callers.ts";
import type { Harm } from "./harm.ts";
import { type LoadName, NEEDS, type RunningLoad, startLoad } from "./loads.ts";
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
  const bystanders = [overRedis(node, checksDates), overHttp(node), overGrpc(node)];
  // Without a load, a failure is a fault of this run.
  for (const { read, write, job } of bystanders) await Promise.all([read(), write(), job()]);
  const load = startLoad(name, cluster, node);
  const calls = new Calls(load);
  try {
    const calling = Promise.all(bystanders.map((bystander) => calls.keepCalling(bystander)));
    const loading = async (): Promise<void> => {
      const patience = { what: `a request of ${name} succeeds`, limitMs: FIRST_REQUEST_MS_MAX };
      await until(patience, () => (load.finished() > 0 ? true : undefined));
      await sleep(1_000 * seconds);
    };
    await Promise.all([calling, loading().finally(() => calls.stop())]);
    const { errors, lostLocks, passed } = calls;
    return { errors, lostLocks, passed, finished: load.finished() };
  } finally {
    load.stop();
    for (const { close } of bystanders) close();
  }
}

class Calls {
  readonly errors: string[] = [];
  lostLocks = 0;
  passed = 0;
  readonly #load: RunningLoad;
  #isStopped = false;

  constructor(load: RunningLoad) {
    this.#load = load;
  }

  async keepCalling({ read, write, lock, renew, job }: Bystander): Promise<void> {
    let isHeld = false;
    const hold = async (): Promise<void> => {
      if (!isHeld) {
        await lock();
        isHeld = true;
      } else if (!(await renew())) {
        isHeld = false;
        this.lostLocks += 1;
      }
    };
    await Promise.all([read, write, hold, job].map((call) => this.#repeat(call)));
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #repeat(call: () => Promise<unknown>): Promise<void> {
    while (!this.#isStopped) {
      const before = this.#load.finished();
      const failing = call().then(() => undefined, String);
      const error = await Promise.race([failing, sleep(CALL_MS_MAX, "no answer", { ref: false })]);
      if (error !== undefined) this.errors.push(error);
      this.passed = Math.max(this.passed, this.#load.finished() - before);
      await sleep(THINK_MS);
    }
  }
}
