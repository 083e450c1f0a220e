/**
 * Three nodes that are equally far from each other, with clients beside each node. The simulator
 * loses many leaders, undisturbed by other processes. Real nodes behind a delaying proxy lose a
 * few, and show how long requests take.
 */
import { count, onOff, program } from "../../../loadtest/options.ts";
import { calmCluster, cutOffLeader, nextLeader } from "../../virtual/failover/calm-cluster.ts";
import { ask, type Cluster, PATIENCE_MS, until, withCluster } from "../support/cluster-process.ts";
import { between, PeerNetwork } from "../support/proxy/peer-network.ts";
import { machineLine } from "./this-machine.ts";

const DELAYS_MS = [30, 80];
const TIMEOUTS_MS = [250, 500, 1_000];
const IDS = [1, 2, 3];
const REQUESTS = 11;
const SIMULATED_LOSSES = 200;

/** Times in milliseconds, by what was measured. */
class Times {
  readonly #byName = new Map<string, number[]>();

  add(name: string, ms: number): void {
    this.#byName.set(name, [...(this.#byName.get(name) ?? []), ms]);
  }

  toString(): string {
    const lines = [...this.#byName].map(([name, times]) => {
      const sorted = times.map(Math.round).sort((one, other) => one - other);
      return `  ${name}: median ${sorted[sorted.length >> 1]} ms, at most ${sorted.at(-1)} ms`;
    });
    return lines.join("\n");
  }
}

export const RUN = program({
  details: "A delay applies to each direction, so a round trip takes twice as long.",
  options: {
    losses: count("how often a real leader is cut off", 5),
    simulated: onOff("only the simulator"),
  },
  run: async ({ losses, simulated }) => {
    for (const delayMs of DELAYS_MS) {
      for (const timeoutMs of TIMEOUTS_MS) {
        const title = `delay ${delayMs} ms, election timeout ${timeoutMs} ms`;
        console.log(`${title}, simulated\n${simulate(delayMs, timeoutMs)}`);
        if (!simulated) console.log(`${title}, real\n${await measure(delayMs, timeoutMs, losses)}`);
      }
    }
    console.log(machineLine());
    return 0;
  },
});

function simulate(delayMs: number, electionTimeoutMs: number): string {
  const cluster = calmCluster(1, IDS.length, { electionTimeoutMs });
  const { scheduler, ledger } = cluster;
  cluster.network.conduct = () => ({ isLost: false, delayMs });
  const times = new Times();
  nextLeader(cluster);
  scheduler.runFor(2 * electionTimeoutMs);
  const { terms } = ledger;
  for (let lost = 0; lost < SIMULATED_LOSSES; lost += 1) {
    // The moment within a heartbeat interval differs from loss to loss.
    scheduler.runFor(2 * electionTimeoutMs + 7.3 * lost);
    const lostMs = scheduler.nowMs;
    cutOffLeader(cluster, () => times.add("failover", scheduler.nowMs - lostMs));
  }
  return `${times}\n  ${ledger.terms - terms} new leaders after ${SIMULATED_LOSSES} losses`;
}

async function measure(delayMs: number, timeoutMs: number, losses: number): Promise<string> {
  const network = new PeerNetwork();
  const slow = (): void => network.set(between(IDS, IDS), { kind: "slow", delayMs });
  const flags = ["--election-timeout-ms", `${timeoutMs}`];
  const standBefore = network.standBefore.bind(network);
  const times = new Times();
  let terms = 0;
  slow();
  try {
    await withCluster({ nodes: IDS.length, flags, standBefore }, async (cluster) => {
      const { nodeId: first, term } = await cluster.settled(PATIENCE_MS);
      await timeRequests(cluster, "the leader", first, times);
      await timeRequests(cluster, "a follower", (first % IDS.length) + 1, times);
      for (let left = losses; left > 0; left -= 1) {
        const { nodeId } = await cluster.settled(PATIENCE_MS);
        const lostMs = performance.now();
        network.set(between([nodeId], IDS), { kind: "held" });
        await until({ what: "another leader", limitMs: PATIENCE_MS, everyMs: 20 }, () =>
          committingLeader(cluster, nodeId),
        );
        times.add("failover", performance.now() - lostMs);
        slow();
      }
      terms = (await cluster.settled(PATIENCE_MS)).term - term;
    });
  } finally {
    network.close();
  }
  return `${times}\n  ${terms} new terms after ${losses} losses`;
}

async function timeRequests(cluster: Cluster, where: string, id: number, times: Times) {
  for (const [name, init] of Object.entries({ write: { method: "PUT", body: "1" }, read: {} })) {
    for (let left = REQUESTS; left > 0; left -= 1) {
      const beganMs = performance.now();
      const { status, body } = await ask(cluster, id, "/v1/kv/key", init);
      if (status >= 300) throw new Error(`${name} at ${where}: ${status} ${body}`);
      times.add(`${name} at ${where}`, performance.now() - beganMs);
    }
  }
}

/** Finds a successor that has committed all of its log, so that it can answer writes. */
async function committingLeader(cluster: Cluster, former: number): Promise<unknown> {
  const others = IDS.filter((id) => id !== former);
  const statuses = await Promise.all(others.map((id) => cluster.status(id)));
  return statuses.find((each) => each?.role === "leader" && each.commitIndex === each.lastLogIndex);
}
