/**
 * Checks that a healthy majority replaces a leader whose own link has become too thin for the load.
 * The timeouts are those of production, so the scene has a cluster of its own.
 */
import { KIB } from "../../../../server/platform/limits.ts";
import { Cluster } from "../cluster.ts";
import type { Direction } from "../environment/bandwidth.ts";
import { between, fork, pick, pickAny } from "../environment/chance.ts";
import { writeOnce } from "../workload/steady-writer.ts";
import { loadShapeOf } from "./bystanders.ts";
import { promised, require } from "./violation.ts";

const VALUE_BYTES = 10 * KIB;
const WRITE_EVERY_MS = 50;
const LOAD_MBIT = VALUE_BYTES / WRITE_EVERY_MS / 125;
const START_MS = 3_000;
const SERVING_MS = 35_000;
const CHECKED_MS = 2_000;

export async function replaceThinLeader(seed: number): Promise<void> {
  const random = fork(seed, "thin leader");
  const cluster = new Cluster(seed, loadShapeOf(random), false);
  const { scheduler, nodes, network } = cluster;
  await scheduler.playFor(START_MS);
  const { leader } = cluster;
  require(leader !== undefined, () => "a healthy cluster has no leader");
  const directions = pick<readonly Direction[]>(random, [["outbound"], ["inbound", "outbound"]]);
  const neededMbit = LOAD_MBIT * (nodes.length - 1);
  network.bandwidth.limit(leader.id, directions, between(random, 0.25, 0.6) * neededMbit);
  let failed = 0;
  for (let ms = 0; ms < SERVING_MS + CHECKED_MS; ms += WRITE_EVERY_MS) {
    const node = pickAny(random, nodes);
    const isChecked = ms >= SERVING_MS && node !== leader;
    if (isChecked) failed += 1;
    const applied = (): void => {
      if (isChecked) failed -= 1;
    };
    writeOnce(cluster, node, random, applied, VALUE_BYTES);
    await scheduler.playFor(WRITE_EVERY_MS);
  }
  await scheduler.playFor(CHECKED_MS);
  promised("not-live", failed === 0, () => `${failed} writes failed beside a node's thin link`);
}
