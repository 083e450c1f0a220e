/**
 * A rolling upgrade from the last release, as docs/upgrading.md describes it. The TypeScript client
 * writes all the time. During each restart, every kind of write is sent, and is retried later.
 */
import { resolve } from "node:path";
import { onOff, path, program, seed, UsageError } from "../../../loadtest/options.ts";
import { createCluster } from "../../../loadtest/processes/cluster.ts";
import { type Exchange, retryProblems, sendEveryWrite } from "../../releases/retries.ts";
import {
  type Cluster,
  clientOf,
  everybodyReady,
  serverScript,
} from "../support/cluster-process.ts";
import { audit, errorsOf, report } from "../support/upgrade/audit.ts";
import { Workload } from "./chaos/workload.ts";
import { LastingWindow, tryNewerCalls } from "./newer-calls.ts";

const CLIENTS = 4;

export const RUN = program({
  details: "Ends with code 1 unless all counts are zero.",
  options: {
    from: path("FILE", "raft-kv.cjs of the last release"),
    rollBack: onOff("return to that release instead of finishing the upgrade"),
    sameLevel: onOff("the release has this build's feature level, so nothing is to be finished"),
    seed: seed(),
  },
  run: async ({ from, rollBack, sameLevel, seed }) => {
    if (from === undefined) throw new UsageError("--from must name a release");
    const release = resolve(from);
    const cluster = await createCluster({ script: serverScript(), nodes: 3 });
    const { endpoints } = cluster;
    const workload = new Workload({
      endpoints,
      redis: [],
      clients: CLIENTS,
      seed,
      isSteady: true,
      batch: false,
    });
    try {
      for (const { id } of cluster.nodes) cluster.install(id, release);
      cluster.startAll();
      await everybodyReady(cluster);
      const upgrade = new Upgrade(cluster);
      workload.start();
      await upgrade.replaceAll(serverScript());
      if (rollBack) await upgrade.replaceAll(release);
      else await upgrade.finish(sameLevel);
      await workload.stop();
      console.log(
        `seed ${seed}: ${workload.pulse.count} writes of clients, ${upgrade.retries} retries`,
      );
      return report({
        "retries with another answer": upgrade.problems,
        "wrong results of newer calls": upgrade.wrongCalls,
        "errors shown to clients": errorsOf(workload),
        ...(await audit(cluster, workload)),
      });
    } finally {
      await workload.stop();
      await cluster.endAll("SIGKILL");
      cluster.dispose();
    }
  },
});

class Upgrade {
  readonly problems: string[] = [];
  readonly wrongCalls: string[] = [];
  retries = 0;
  readonly #cluster: Cluster;
  readonly #window = new LastingWindow();
  /** The writes of each step. */
  readonly #rounds: (readonly Exchange[])[] = [];

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Each restarted node gets the retries of the first step and of the latest one. */
  async replaceAll(build: string): Promise<void> {
    const { nodes } = this.#cluster;
    for (const { id } of nodes) {
      const round = await this.#writeDuring(this.#replace(id, build), (id % nodes.length) + 1);
      console.log(`node ${id} runs ${build}`);
      for (const writes of new Set([this.#rounds[0] ?? round, round]))
        await this.#retry(id, writes);
      if (build === serverScript()) await this.#limitRate(id);
    }
  }

  /** Afterwards, the nodes take turns at the retries of all steps. */
  async finish(isSameLevel: boolean): Promise<void> {
    const client = clientOf(this.#cluster);
    const finished = client.members.finishUpgrade().finally(() => client.close());
    await this.#writeDuring(finished, 1);
    const { changed } = await finished;
    if (changed === isSameLevel) {
      this.problems.push(`there was ${changed ? "an" : "no"} upgrade to finish`);
    }
    console.log("the upgrade is finished");
    const { nodes } = this.#cluster;
    for (const [at, writes] of this.#rounds.entries()) {
      await this.#retry((at % nodes.length) + 1, writes);
    }
    for (const { id } of nodes) await this.#limitRate(id);
  }

  async #limitRate(id: number): Promise<void> {
    this.wrongCalls.push(...(await this.#window.callAt(this.#cluster.urlOf(id))));
  }

  async #replace(id: number, build: string): Promise<void> {
    const cluster = this.#cluster;
    const { code } = await cluster.end(id, "SIGTERM");
    if (code !== 0) throw new Error(`node ${id} ended with ${code}`);
    cluster.install(id, build);
    cluster.start(id);
    await everybodyReady(cluster);
  }

  async #writeDuring(step: Promise<unknown>, id: number): Promise<readonly Exchange[]> {
    const prefix = `step${this.#rounds.length}`;
    const writing = sendEveryWrite(this.#cluster.urlOf(id), prefix);
    const [round] = await Promise.all([writing, step]);
    this.#rounds.push(round);
    this.wrongCalls.push(...(await tryNewerCalls(this.#cluster, `${prefix}-calls`)));
    return round;
  }

  async #retry(id: number, writes: readonly Exchange[]): Promise<void> {
    this.retries += writes.length;
    const problems = await retryProblems(this.#cluster.urlOf(id), writes);
    this.problems.push(...problems.map((problem) => `at node ${id}: ${problem}`));
  }
}
