/**
 * Causes the outages that cost a lease the most. early-expiry.ts judges the stamps of the writes
 * before and after each outage. For keys, each outage must count whole.
 *
 * A leader whose followers are silent soon resigns, and the uptime stops with the resignation. A
 * leader stays in office while disks hang or are full, so only those outages show whether a leader
 * stops the uptime.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import type { Cluster } from "../cluster.ts";
import { between, fork } from "../environment/chance.ts";
import { growingSteps } from "../faults/sickness.ts";
import type { SimulatedNode } from "../node/node.ts";
import { writeOnce } from "../workload/steady-writer.ts";
import { promised, require } from "./violation.ts";

const STALLS_MS = 12_000;
const BETWEEN_STALLS_MS = 150;
const OUTAGE_MS_MIN = 3_000;
const OUTAGE_MS_MAX = 8_000;
/** A poll of the clocks is as imprecise as its messages are slow. */
const LATE_MS_MAX = 1_000;
const WRITE_MS_MAX = 20_000;
const WRITE_EVERY_MS = 100;
/** A full disk still has the segments that were prepared, and this many writes fill one. */
const WRITES_PER_SEGMENT = 8;
const FILLING_WRITES_MAX = 8 * WRITES_PER_SEGMENT;

export async function loseMajority(cluster: Cluster): Promise<void> {
  const random = fork(cluster.seed, "lost majority");
  cluster.tally.count("lost-majority");
  // The followers teach the leader to wait.
  for (const stallMs of growingSteps(random, STALLS_MS)) await stallFollowers(cluster, stallMs);
  await write(cluster, random);
  for (const outage of [stallFollowers, hangDisks, fillDisks]) {
    const { ledger, scheduler } = cluster;
    const before = { time: ledger.time, atMs: scheduler.nowMs };
    await outage(cluster, between(random, OUTAGE_MS_MIN, OUTAGE_MS_MAX), random);
    const outageMs = scheduler.nowMs - before.atMs;
    await write(cluster, random);
    const lateMs = outageMs - (ledger.time - before.time);
    require(lateMs <= LATE_MS_MAX || cluster.earlyExpiry.areClocksWrong, () =>
      `a key outlives an outage of ${outageMs} ms by ${lateMs} ms`);
  }
}

async function stallFollowers(cluster: Cluster, durationMs: number): Promise<void> {
  for (const node of followersOf(cluster)) node.stall(durationMs);
  await cluster.scheduler.playFor(durationMs + BETWEEN_STALLS_MS);
}

/** The followers still answer heartbeats, so only a write that waits shows the outage. */
async function hangDisks(
  cluster: Cluster,
  durationMs: number,
  random: SeededRandom,
): Promise<void> {
  const { leader, members, scheduler, tally } = cluster;
  const voters = leader?.process?.replica.members.filter(({ role }) => role === "voter") ?? [];
  const victims = voters.length > 1 ? followersOf(cluster) : members;
  for (const { drive } of victims) drive.hungUntilMs = scheduler.nowMs + durationMs;
  writeOnce(cluster, leader, random, () => {});
  tally.count("outage of hanging disks");
  await playDiskOutage(cluster, durationMs);
}

/** The leader refuses all writes, so no write waits. */
async function fillDisks(
  cluster: Cluster,
  durationMs: number,
  random: SeededRandom,
): Promise<void> {
  const { members, scheduler, shape, tally } = cluster;
  const valueBytes = Math.max(...shape.storage.segmentBytes) / WRITES_PER_SEGMENT;
  const hasRoom = (): boolean => members.some(({ process }) => process?.storage.hasRoom(0));
  for (const { drive } of members) drive.isFull = true;
  for (let writes = 0; writes < FILLING_WRITES_MAX && hasRoom(); writes += 1) {
    writeOnce(cluster, cluster.leader, random, () => {}, valueBytes);
    await scheduler.playFor(WRITE_EVERY_MS);
  }
  // A minority may keep some room, and one of its members may then lead and accept writes.
  if (!hasRoom()) {
    tally.count("outage of full disks");
    await playDiskOutage(cluster, durationMs);
  }
  for (const { drive } of members) drive.isFull = false;
}

async function playDiskOutage(cluster: Cluster, durationMs: number): Promise<void> {
  cluster.trace.note(`the disks let nothing commit for ${Math.round(durationMs)} ms`);
  cluster.earlyExpiry.isDiskOutage = true;
  await cluster.scheduler.playFor(durationMs);
  cluster.earlyExpiry.isDiskOutage = false;
}

/** Writes until a write is acknowledged. */
async function write(cluster: Cluster, random: SeededRandom): Promise<void> {
  let isApplied = false;
  for (let ms = 0; !isApplied; ms += WRITE_EVERY_MS) {
    promised("not-live", ms < WRITE_MS_MAX, () => "no write beside an outage");
    writeOnce(cluster, cluster.leader, random, () => {
      isApplied = true;
    });
    await cluster.scheduler.playFor(WRITE_EVERY_MS);
  }
}

function followersOf({ leader, members }: Cluster): readonly SimulatedNode[] {
  return members.filter((node) => node !== leader);
}
