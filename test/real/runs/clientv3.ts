/**
 * Go services on three nodes: locks, elections and transactions of etcd's own client, while one
 * leader after another is killed. Or the same beside an etcd, to compare how long writes pause.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { spreadOf } from "../../../loadtest/comparison/figures.ts";
import { count, onOff, program } from "../../../loadtest/options.ts";
import {
  buildClient,
  type Findings,
  hasGo,
  startClient,
  violationsIn,
} from "../support/etcd/clientv3.ts";
import {
  everybodyFollows,
  leaderOf,
  type Nodes,
  startEtcds,
  startOurs,
} from "../support/etcd/nodes.ts";
import { machineLine } from "./this-machine.ts";

const NODES = 3;
const BETWEEN_MS = 3_000;

export const RUN = program({
  details: "Needs Go, and its module proxy for the client.",
  options: {
    kills: count("how many leaders to kill", 10),
    etcd: onOff("a real etcd instead of this store, to see what that does"),
    pauses: onOff("both by turns, with clients that only write: how long writes pause"),
  },
  run: async ({ kills, etcd, pauses }) => {
    if (!hasGo()) throw new Error("there is no go");
    const directory = mkdtempSync(join(tmpdir(), "raft-kv-clientv3-"));
    try {
      const file = await buildClient(directory);
      console.log(machineLine());
      if (pauses) return await comparePauses(file, kills);
      return report(await useServices(file, etcd, kills));
    } finally {
      rmSync(directory, { recursive: true, force: true });
    }
  },
});

async function useServices(file: string, etcd: boolean, kills: number): Promise<Findings> {
  const nodes = etcd ? await startEtcds(NODES) : await startOurs(NODES);
  try {
    const client = await startClient(file, nodes.endpoints);
    for (let left = kills; left > 0; left -= 1) await loseLeader(nodes);
    await sleep(BETWEEN_MS);
    return await client.finish();
  } finally {
    nodes.stop();
  }
}

async function loseLeader(nodes: Nodes): Promise<void> {
  await sleep(BETWEEN_MS);
  const leader = await leaderOf(nodes);
  await nodes.kill(leader);
  await leaderOf(nodes);
  nodes.start(leader);
  await everybodyFollows(nodes);
}

function report(findings: Findings): number {
  const { locks, terms, transfers, writes, errors, longestGapMs } = findings;
  console.log(`${locks} locks, ${terms} terms, ${transfers} transfers, ${writes} writes`);
  console.log(`${errors} errors; at most ${longestGapMs} ms between two writes`);
  const violations = violationsIn(findings);
  console.log(violations.length === 0 ? "no violations" : violations.join("\n"));
  return violations.length === 0 ? 0 : 1;
}

/** Both run all the time, so that the machine is as busy for one as for the other. */
async function comparePauses(file: string, kills: number): Promise<number> {
  const ours = await startOurs(NODES);
  const theirs = await startEtcds(NODES);
  try {
    const sides = [
      { name: "raft-kv", nodes: ours, client: await startClient(file, ours.endpoints, true) },
      { name: "etcd", nodes: theirs, client: await startClient(file, theirs.endpoints, true) },
    ].map((side) => ({ ...side, pausesMs: [] as number[] }));
    for (let left = kills; left > 0; left -= 1) {
      for (const { nodes, client, pausesMs } of sides) {
        await client.pauseMs();
        await loseLeader(nodes);
        pausesMs.push(await client.pauseMs());
      }
    }
    for (const { name, client, pausesMs } of sides) {
      const { errors, writes } = await client.finish();
      const { median = 0, max = 0 } = spreadOf(pausesMs) ?? {};
      console.log(`${name}: ${pausesMs.join(", ")} ms; median ${median}, at most ${max}`);
      console.log(`  ${writes} writes, ${errors} errors`);
    }
    return 0;
  } finally {
    for (const nodes of [ours, theirs]) nodes.stop();
  }
}
