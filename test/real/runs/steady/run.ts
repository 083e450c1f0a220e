/** One cluster under one load: an upgrade if it is wanted, a calm time, and then the faults. */

import { setTimeout as sleep } from "node:timers/promises";
import { createCluster } from "../../../../loadtest/processes/cluster.ts";
import { SeededRandom } from "../../../../raft/index.ts";
import { hasLevel7 } from "../../../releases/retries.ts";
import { ask, type Cluster, clientOf, serverScript, until } from "../../support/cluster-process.ts";
import { between, PeerNetwork } from "../../support/proxy/peer-network.ts";
import { bystandersP99Ms } from "./bystanders.ts";
import { type LOADS, Load } from "./load.ts";

const PATIENCE_MS = 120_000;
/** Under this load, 0.3.0 saves its state so rarely that a restart replays minutes of work. */
const REPLAY_MS = 600_000;
/** Longer than one piece of work, so that a fault may come at any moment of it. */
const BETWEEN_FAULTS_MS = 3_000;

interface Options {
  readonly engine: string;
  readonly load: (typeof LOADS)[number];
  readonly minutes: number;
  readonly faults: number;
  readonly upgradeFrom: string | undefined;
  readonly seed: number;
}

interface Calm {
  readonly answered: number;
  readonly elections: number;
  readonly errors: ReadonlyMap<string, number>;
  /** The latency of other clients, which is only measured beside large values. */
  readonly p99Ms: number | undefined;
}

/** The elections that the nodes have logged. Busy nodes cannot be asked for their status. */
type Wins = { readonly id: number; readonly atMs: number }[];

export async function runSteady(
  options: Options,
): Promise<{ readonly calm: Calm; readonly failoversMs: readonly number[] }> {
  const network = new PeerNetwork();
  const wins: Wins = [];
  const cluster = await createCluster({
    script: serverScript(),
    nodes: 3,
    flags: ["--engine", options.engine],
    standBefore: (...place) => network.standBefore(...place),
    onLine: (id, line) => {
      if (line.includes("won the election")) wins.push({ id, atMs: performance.now() });
    },
  });
  for (const { id } of cluster.nodes) cluster.install(id, options.upgradeFrom);
  cluster.startAll();
  await everybodyReady(cluster);
  const load = new Load(cluster, options.load);
  try {
    const before = wins.length;
    const handOvers = options.upgradeFrom === undefined ? 0 : await upgrade(cluster, load, wins);
    const calmMs = options.minutes * 60_000;
    const p99Ms = await (options.load === "values"
      ? bystandersP99Ms(cluster, calmMs)
      : sleep(calmMs, undefined));
    const elections = wins.length - before - handOvers;
    const calm = { answered: load.answered, elections, errors: new Map(load.errors), p99Ms };
    if (elections > 0) printCauses(cluster);
    const random = new SeededRandom(options.seed);
    const failoversMs: number[] = [];
    for (let fault = 0; fault < options.faults; fault += 1) {
      await answers(load, 2);
      await sleep(random.below(BETWEEN_FAULTS_MS));
      failoversMs.push(await loseLeader(cluster, fault % 2 === 0 ? undefined : network, wins));
      await everybodyReady(cluster);
    }
    return { calm, failoversMs };
  } finally {
    load.stop();
    await cluster.endAll("SIGKILL");
    cluster.dispose();
    network.close();
  }
}

/**
 * Stops the leader, or cuts it off in this network. Returns the time until another one is elected,
 * from the moment at which the others have applied their current entry.
 */
async function loseLeader(
  cluster: Cluster,
  network: PeerNetwork | undefined,
  wins: Wins,
): Promise<number> {
  const { length } = wins;
  const leader = wins.at(-1)?.id ?? 0;
  const others = cluster.nodes.map(({ id }) => id).filter((id) => id !== leader);
  if (network === undefined) cluster.process(leader).signal("SIGSTOP");
  else network.set(between([leader], others), { kind: "held" });
  const signal = AbortSignal.timeout(PATIENCE_MS);
  await Promise.all(others.map((id) => ask(cluster, id, "/livez", { signal })));
  const freeMs = performance.now();
  const patience = { what: "another node leads", limitMs: PATIENCE_MS };
  const { atMs } = await until(patience, async () => wins[length]);
  cluster.process(leader).signal("SIGCONT");
  network?.heal();
  return Math.max(0, atMs - freeMs);
}

/** Replaces the nodes one by one. Returns how many of them had to hand their leadership over. */
async function upgrade(cluster: Cluster, load: Load, wins: Wins): Promise<number> {
  // A new cluster has the level of its release. Both 0.3.0 and 0.4.0 report the version 0.3.0.
  const isFrom030 = !(await hasLevel7(cluster.urlOf(1)));
  let handOvers = 0;
  for (const { id } of cluster.nodes) {
    await answers(load, 18);
    if (wins.at(-1)?.id === id) handOvers += 1;
    if (isFrom030) await stop030(cluster, load, id);
    else await cluster.end(id, "SIGTERM");
    cluster.install(id, undefined);
    cluster.start(id);
    await everybodyReady(cluster, REPLAY_MS);
    console.log(`  node ${id} is upgraded; node ${wins.at(-1)?.id} leads`);
  }
  await everybodyCaughtUp(cluster);
  await answers(load, 18);
  const client = clientOf(cluster);
  await client.members.finishUpgrade({ timeout: `${PATIENCE_MS}ms` });
  await client.close();
  console.log("  the upgrade is finished");
  return handOvers;
}

/**
 * A node of 0.3.0 gives up its client's command four seconds after the signal, even during long
 * work. No later build can prevent that unknown outcome, so it is printed instead of counted.
 */
async function stop030(cluster: Cluster, load: Load, id: number): Promise<void> {
  const earlier = new Set(load.errors.keys());
  await cluster.end(id, "SIGTERM");
  // The clients report the last reply of that node before these answers.
  await answers(load, 2);
  const givenUp = [...load.errors.keys()].find(
    (text) => !earlier.has(text) && text.includes(`at node ${id}: UNCERTAIN outcome unknown`),
  );
  if (givenUp === undefined || load.errors.get(givenUp) !== 1) return;
  load.errors.delete(givenUp);
  console.log(`  release 0.3.0 gave up a command when it stopped: ${givenUp}`);
}

async function answers(load: Load, count: number): Promise<void> {
  const patience = { what: "the load is answered", limitMs: PATIENCE_MS, everyMs: 50 };
  const { answered } = load;
  for (let more = 1; more <= count; more += 1) {
    await until(patience, () => load.answered >= answered + more || undefined);
  }
}

/** A ready node may still lack the entries that were committed since its start. */
async function everybodyCaughtUp(cluster: Cluster): Promise<void> {
  for (const { id } of cluster.nodes) {
    await until({ what: `node ${id} catches up`, limitMs: REPLAY_MS, everyMs: 50 }, async () => {
      const status = await cluster.status(id);
      return status !== undefined && status.lastApplied === status.commitIndex ? true : undefined;
    });
  }
}

async function everybodyReady(cluster: Cluster, limitMs = PATIENCE_MS): Promise<void> {
  for (const { id } of cluster.nodes) {
    await until({ what: `node ${id} is ready`, limitMs, everyMs: 50 }, async () => {
      cluster.assertAlive();
      const answer = await ask(cluster, id, "/readyz").catch(() => undefined);
      return answer?.status === 200 ? true : undefined;
    });
  }
}

function printCauses(cluster: Cluster): void {
  for (const { id } of cluster.nodes) {
    for (const line of cluster.process(id).lines) if (line.includes('"cause"')) console.log(line);
  }
}
