/** Tests that an outage does not age the history, so that a watcher can resume after it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  encodeSystemWrite,
  HISTORY_MS,
  NODE_AUTHOR,
  withAuthor,
} from "../../../server/kv/index.ts";
import { nextLeader, runUntil } from "../failover/calm-cluster.ts";
import { Holders, OUTAGE_MS, OUTAGES, put, write } from "./holders.ts";

const AGE_MS = OUTAGE_MS / 2;
const SEEDS = [1, 2, 3];

function withHistory(seed: number): Holders {
  const holders = new Holders(seed);
  const { cluster } = holders;
  const changes = [{ name: HISTORY_MS, value: String(AGE_MS), ttlMs: 0 }];
  const command = withAuthor(encodeSystemWrite({ compares: [], changes }), NODE_AUTHOR);
  const outcomes: string[] = [];
  cluster.submit(nextLeader(cluster), command, true, ({ kind }) => outcomes.push(kind));
  runUntil(cluster, () => outcomes.length > 0);
  assert.deepEqual(outcomes, ["applied"]);
  holders.run(AGE_MS / 10);
  return holders;
}

function compactedIn({ cluster }: Holders): number {
  return (nextLeader(cluster).process ?? assert.fail()).machine.reader.compactedRevision;
}

const ALL_OUTAGES: typeof OUTAGES = {
  ...OUTAGES,
  "all nodes are down": (holders) => holders.kill(holders.cluster.nodes, OUTAGE_MS),
};

for (const [name, outage] of Object.entries(ALL_OUTAGES)) {
  test(`The history keeps the age that it had, when ${name}`, () => {
    for (const seed of SEEDS) {
      const holders = withHistory(seed);
      const before = compactedIn(holders);
      outage(holders);
      write(holders.cluster, put("free 2"));
      holders.run(1_000);
      assert.equal(compactedIn(holders), before, `seed ${seed}`);
      holders.run(AGE_MS + 2_000);
      assert.ok(compactedIn(holders) > before, `seed ${seed}: the history never ages`);
    }
  });
}
