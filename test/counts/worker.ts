/**
 * Runs one workload in a process of its own: `NAME WARM-UPS ROUNDS [calls]`. With the last word, it
 * prints V8's coverage of the rounds.
 */
import { Session } from "node:inspector/promises";
import { SeededRandom } from "../../raft/index.ts";
import { drawHashSecret } from "../../server/kv/1-store/hashes/keyed-hash.ts";
import { CountedCluster, ForwardingCluster } from "./cluster.ts";
import { WORKLOADS } from "./workloads.ts";

async function main([name = "", warmUps, rounds, calls]: readonly string[]): Promise<void> {
  const workload = WORKLOADS[name];
  if (workload === undefined) throw new Error(`there is no workload ${name}`);
  const session = calls === undefined ? undefined : new Session();
  session?.connect();
  await session?.post("Profiler.enable");
  await session?.post("Profiler.startPreciseCoverage", { callCount: true });
  drawHashSecret(new SeededRandom(1));
  const cluster = new (workload.isForwarded ? ForwardingCluster : CountedCluster)(
    1,
    workload.nodes,
  );
  workload.prepare?.(cluster);
  for (let round = 0; round < Number(warmUps) + Number(rounds); round += 1) {
    // Taking the counts resets them.
    if (round === Number(warmUps)) await session?.post("Profiler.takePreciseCoverage");
    await workload.round(cluster, round);
  }
  const coverage = await session?.post("Profiler.takePreciseCoverage");
  const own = coverage?.result.find(({ url }) => url.endsWith("worker.cjs"));
  console.log(JSON.stringify(own?.functions ?? []));
}

void main(process.argv.slice(2));
