/** BullMQ with its default of one attempt, at a node that survives while leaders die and hang. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import * as z from "zod";
import { count, program, seed } from "../../../loadtest/options.ts";
import { SeededRandom } from "../../../raft/index.ts";
import { ask, type Cluster, until, withCluster } from "../support/cluster-process.ts";
import { freezeAndResume, killAndRestart } from "../support/outages.ts";
import { inNode } from "../support/redis/libraries.ts";
import { machineLine } from "./this-machine.ts";

const SURVIVOR = 3;
/** With a killed node, and on a slow machine. */
const PATIENCE_MS = 120_000;
const JOBS_BETWEEN_FAULTS = 100;

const COUNTS = z.object({
  added: z.number(),
  runs: z.number(),
  completed: z.number(),
  errors: z.number(),
  failed: z.number(),
});

function otherLeader(cluster: Cluster): Promise<number> {
  return until({ what: "another node than the survivor leads", limitMs: PATIENCE_MS }, async () => {
    const { nodeId } = await cluster.settled(PATIENCE_MS);
    if (nodeId !== SURVIVOR) return nodeId;
    const headers = { "content-type": "application/json" };
    await ask(cluster, SURVIVOR, "/v1/cluster/transfer", { method: "POST", headers, body: "{}" });
    return undefined;
  });
}

async function failOver(cluster: Cluster, faults: number, random: SeededRandom) {
  const { command, skip } = inNode("bullmq-once.mjs", "bullmq");
  if (skip !== false) throw new Error(`BullMQ ${skip}`);
  const [file = "", ...words] = command;
  const port = cluster.node(SURVIVOR).redis.split(":")[1] ?? "";
  const child = spawn(file, [...words, port], { stdio: ["pipe", "pipe", "inherit"] });
  process.once("exit", () => child.kill("SIGKILL"));
  const closed = once(child, "close");
  const printed = { lines: 0, last: "" };
  createInterface(child.stdout).on("line", (line) => {
    printed.lines += 1;
    printed.last = line;
  });
  const moreJobs = async (): Promise<void> => {
    const enough = printed.lines + JOBS_BETWEEN_FAULTS + random.below(JOBS_BETWEEN_FAULTS);
    await until({ what: "BullMQ does jobs", limitMs: PATIENCE_MS }, () =>
      printed.lines >= enough ? true : undefined,
    );
  };
  for (let fault = 1; fault <= faults; fault += 1) {
    const leader = await otherLeader(cluster);
    await moreJobs();
    const isKill = fault % 2 === 1;
    console.log(`${printed.lines} jobs done, ${isKill ? "kill" : "freeze"} node ${leader}`);
    await (isKill ? killAndRestart : freezeAndResume)(cluster, [leader], moreJobs);
  }
  child.stdin.end();
  await closed;
  return COUNTS.parse(JSON.parse(printed.last));
}

export const RUN = program({
  details:
    "Ends with code 1 when BullMQ sees an error, or a job fails or does not run exactly once. " +
    "Needs the libraries that test/real/libraries/install.sh installs.",
  options: { faults: count("how often the leader is killed or frozen, in turn", 50), seed: seed() },
  run: async ({ faults, seed }) => {
    console.log(`one-attempt: ${faults} faults, seed ${seed}`);
    return await withCluster({ nodes: 3 }, async (cluster) => {
      const counts = await failOver(cluster, faults, new SeededRandom(seed));
      const { added, runs, completed, errors, failed } = counts;
      console.log(`${added} jobs added, ${runs} run, ${completed} completed, ${failed} failed`);
      console.log(`${errors} errors; ${machineLine()}`);
      return errors + failed === 0 && runs === added && completed === added ? 0 : 1;
    });
  },
});
