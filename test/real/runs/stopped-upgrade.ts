/**
 * The upgrade of a cluster that is older than the last release, as docs/upgrading.md describes it.
 * The operator first tries a rolling upgrade by mistake. Clients write all the time.
 */
import assert from "node:assert/strict";
import { resolve } from "node:path";
import { onOff, path, program, seed, UsageError } from "../../../loadtest/options.ts";
import { createCluster } from "../../../loadtest/processes/cluster.ts";
import { FEATURE_LEVEL_MAX } from "../../../server/kv/index.ts";
import { LOWEST_SERVED_LEVEL } from "../../../server/platform/features.ts";
import {
  ask,
  type Cluster,
  everybodyReady,
  PATIENCE_MS,
  serverScript,
  until,
  untilLogged,
} from "../support/cluster-process.ts";
import { complains } from "../support/troubles/causes.ts";
import { audit, errorsOf, report } from "../support/upgrade/audit.ts";
import { Deadlines, setWallClock } from "../support/upgrade/deadlines.ts";
import { Workload } from "./chaos/workload.ts";

const CLIENTS = 4;
const WRITES_PER_STEP = 100;
/** The member that is upgraded by mistake, and is away during the upgrade. */
const ODD = 3;
const OTHERS = [1, 2];

export const RUN = program({
  details: "Ends with code 1 unless all counts are zero.",
  options: {
    from: path("FILE", "raft-kv.cjs of a release before the last one"),
    previous: path("FILE", "raft-kv.cjs of the last release"),
    "wall-clock": onOff("the old cluster has clock=wall, so its keys end at their dates"),
    seed: seed(),
  },
  run: async ({ from, previous, "wall-clock": isWall, seed }) => {
    if (from === undefined || previous === undefined) {
      throw new UsageError("--from and --previous must name releases");
    }
    const old = resolve(from);
    const last = resolve(previous);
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
    const operator = new Operator(cluster, workload);
    try {
      for (const { id } of cluster.nodes) cluster.install(id, old);
      cluster.startAll();
      await everybodyReady(cluster);
      if (isWall) await setWallClock(cluster);
      workload.start();
      await operator.startsOneByMistake(old);
      await operator.replacesAll(last);
      await operator.startsOneByMistake(last, () => operator.makesItLead());
      // The old release would refuse the data if the mistake had raised the level.
      await operator.replacesAll(old);
      // Some of these are still under way, so their outcomes are read at the end.
      const begun = workload.recorder.history().length;
      await operator.upgradesWithoutOne(isWall);
      await workload.stop();
      const errors = errorsOf(workload, begun);
      console.log(`seed ${seed}: ${workload.pulse.count} writes of clients`);
      return report({ "errors before the stop": errors, ...(await audit(cluster, workload)) });
    } finally {
      await workload.stop();
      await cluster.endAll("SIGKILL");
      cluster.dispose();
    }
  },
});

class Operator {
  readonly #cluster: Cluster;
  readonly #workload: Workload;

  constructor(cluster: Cluster, workload: Workload) {
    this.#cluster = cluster;
    this.#workload = workload;
  }

  async replacesAll(build: string): Promise<void> {
    for (const { id } of this.#cluster.nodes) {
      await this.#restart(id, build);
      await everybodyReady(this.#cluster);
    }
    await this.#writesGoOn();
  }

  async startsOneByMistake(usual: string, meanwhile?: () => Promise<void>): Promise<void> {
    const cluster = this.#cluster;
    await this.#writesGoOn();
    await this.#restart(ODD, serverScript());
    await untilLogged(cluster, ODD, "stop all nodes, and start this version on each");
    const [first] = await complains(cluster.endpoints, "not-begun");
    assert.equal(first, "not-begun", "the cause comes before its effects");
    await meanwhile?.();
    for (const path of ["/readyz", "/v1/kv/any?consistency=stale"]) {
      const { status, body } = await ask(cluster, ODD, path);
      assert.equal(status, 503, path);
      assert.match(body, /Start this node with its previous version again/u);
    }
    await this.#writesGoOn();
    await this.#restart(ODD, usual);
    await everybodyReady(cluster);
    console.log(`node ${ODD} has returned to ${usual}`);
  }

  /** The answer is ignored, since the node may have handed the leadership back before it comes. */
  async makesItLead(): Promise<void> {
    const cluster = this.#cluster;
    const transfer = { method: "POST", body: JSON.stringify({ to: ODD }) };
    await until(
      { what: `node ${ODD} hands the leadership back`, limitMs: PATIENCE_MS },
      async () => {
        await ask(cluster, 1, "/v1/cluster/transfer", transfer);
        return cluster.process(ODD).lines.find((line) => line.includes('"reason":"old-cluster"'));
      },
    );
  }

  async upgradesWithoutOne(isWall: boolean): Promise<void> {
    const cluster = this.#cluster;
    await cluster.end(ODD, "SIGKILL");
    await this.#writesGoOn();
    const deadlines = await Deadlines.write(cluster);
    await cluster.endAll("SIGTERM");
    await deadlines.letTimePass();
    for (const id of OTHERS) {
      cluster.install(id, serverScript());
      cluster.start(id);
    }
    await this.#writesGoOn();
    const { upgrade } = await cluster.leader();
    assert.equal(upgrade?.level ?? FEATURE_LEVEL_MAX, LOWEST_SERVED_LEVEL);
    await deadlines.check(isWall);
    console.log(`nodes ${OTHERS.join(" and ")} serve with this build`);

    cluster.start(ODD);
    await until({ what: `node ${ODD} is named as too old`, limitMs: PATIENCE_MS }, async () => {
      const { body } = await ask(cluster, 1, "/v1/cluster");
      return body.includes("start it with the version of the others") || undefined;
    });
    await this.#writesGoOn();
    await this.#restart(ODD, serverScript());
    await everybodyReady(cluster);
    await this.#writesGoOn();
  }

  async #restart(id: number, build: string): Promise<void> {
    const { code } = await this.#cluster.end(id, "SIGTERM");
    assert.equal(code, 0, `the exit code of node ${id}`);
    this.#cluster.install(id, build);
    this.#cluster.start(id);
  }

  async #writesGoOn(): Promise<void> {
    const { pulse } = this.#workload;
    const wanted = pulse.count + WRITES_PER_STEP;
    await until({ what: "clients write", limitMs: 2 * PATIENCE_MS }, () => {
      this.#cluster.assertAlive();
      return pulse.count >= wanted || undefined;
    });
  }
}
