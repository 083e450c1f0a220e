/**
 * Checks that a cluster heals after the faults. It must elect a leader within a few election
 * timeouts, answer every request and apply every new write. All nodes must have the same state, and
 * keep nothing that is not needed (growth.ts). All of that is checked again after a power failure.
 */

import type { Cluster } from "../cluster.ts";
import { BUSY_MS } from "../environment/long-steps.ts";
import { ELECTION_TIMEOUT_MS_MAX } from "../shape.ts";
import type { Client } from "../workload/client.ts";
import { whatIsTooMuch, whatWaits } from "./growth.ts";
import { ElementSpy } from "./held-indexes.ts";
import { promised, type ViolationKind } from "./violation.ts";
import { hashOf } from "./watched.ts";

const STEP_MS = 25;
const LEADER_MS_MAX = 5 * ELECTION_TIMEOUT_MS_MAX;
/**
 * The longest wait for disk space, which storage checks every second, with the work that follows.
 */
const SERVICE_MS_MAX = 4_000;
const CONVERGENCE_MS_MAX = 6_000;
/** A tick of the leader and a commit, with much to spare. */
const EXPIRY_MS_MAX = 500;
/** The time in which a due snapshot must be saved and the old files removed. */
const TIDYING_MS_MAX = 4_000;
/** The time in which a damaged disk must be repaired. */
const REPAIR_MS_MAX = 10_000;
/** More than the longest pause after a snapshot has failed on a full disk. */
const REPLACEMENT_MS_MAX = 70_000;
/** The leader proposes a step of a build with each tick, and a step may be a single item. */
const BUILD_MS_MAX = 6_000;

export async function healAndAgree(cluster: Cluster, clients: readonly Client[]): Promise<void> {
  for (const client of clients) client.stop();
  await waitFor(cluster, REPAIR_MS_MAX, () => whoIsDown(cluster));
  // Late heartbeats of a former leader delay the election of a new one, and so do announcements.
  const lateMs = cluster.network.lateMsMax + (cluster.shape.long === undefined ? 0 : BUSY_MS);
  await waitFor(cluster, LEADER_MS_MAX + lateMs, () =>
    cluster.leader === undefined ? "no leader" : undefined,
  );
  await waitFor(cluster, REPAIR_MS_MAX, () => whoIsHurt(cluster));
  await serve(cluster, clients);
  await waitFor(cluster, patience(cluster), () => {
    const busy = clients.filter(({ underWay }) => underWay > 0).length;
    return busy + cluster.owed === 0 ? undefined : `${cluster.owed} requests without an answer`;
  });
  await waitFor(cluster, BUILD_MS_MAX, () => whatIsBuilt(cluster));
  await converge(cluster);
  await expireWhatIsDue(cluster);
  const isLeft = (): string | undefined =>
    cluster.ledger.staging.hasParts ? "parts of a long command are left" : whatWaits(cluster);
  await waitFor(cluster, patience(cluster), isLeft, "growth");
  await waitFor(cluster, REPLACEMENT_MS_MAX, () => whoHasDamage(cluster));
  await losePower(cluster);
}

export async function converge(cluster: Cluster): Promise<void> {
  await waitFor(cluster, CONVERGENCE_MS_MAX, () => whatDiffers(cluster));
  agree(cluster);
}

/** No client writes any more, so the leader must propose an entry for a field that is due. */
async function expireWhatIsDue(cluster: Cluster): Promise<void> {
  const now = cluster.leader?.process?.replica.clusterTime ?? 0;
  await waitFor(cluster, EXPIRY_MS_MAX, () => {
    const deadline = cluster.ledger.specification.nextCollectionDeadline;
    return deadline > now ? undefined : `a collection or field that was due at ${deadline} is left`;
  });
}

/** Acknowledged writes must be on the disks, because a power failure clears the caches. */
async function losePower(cluster: Cluster): Promise<void> {
  cluster.trace.note("the power fails");
  for (const node of cluster.nodes) node.crash("nothing");
  for (const node of cluster.nodes) node.start();
  await waitFor(cluster, LEADER_MS_MAX, () =>
    cluster.leader === undefined ? "no leader" : undefined,
  );
  await converge(cluster);
  await expireWhatIsDue(cluster);
  const grows = (): string | undefined => whatWaits(cluster) ?? whatIsTooMuch(cluster);
  await waitFor(cluster, TIDYING_MS_MAX, grows, "growth");
}

/** Every client makes another write, which must be answered. */
async function serve(cluster: Cluster, clients: readonly Client[]): Promise<void> {
  let left = 0;
  for (const client of clients) {
    left += 1;
    const write = (): void =>
      client.lastWord((isApplied) => {
        if (isApplied) left -= 1;
        else write();
      });
    write();
  }
  await waitFor(cluster, SERVICE_MS_MAX, () =>
    left === 0 ? undefined : `${left} writes are not applied`,
  );
}

function patience(cluster: Cluster): number {
  return 3 * cluster.shape.timing.requestTimeoutMs + 8_000;
}

/**
 * Returns a node that has not started yet or is still repairing its disk. Removed nodes do not
 * count, because no peer helps them with a repair.
 */
function whoIsDown({ nodes, membership }: Cluster): string | undefined {
  const down = nodes.find(({ id, process }) => {
    return process === undefined && !membership.isRemoved(id);
  });
  return down === undefined ? undefined : `node ${down.id} is down`;
}

/**
 * Returns a node that still lacks data, has an undetected wrong state, or has not been replaced
 * yet.
 */
function whoIsHurt({ nodes, membership }: Cluster): string | undefined {
  const hurt = nodes.find(({ id, faults }) => faults.mayLackData && !membership.isRemoved(id));
  return hurt === undefined ? undefined : `node ${hurt.id} is not whole again`;
}

/** Returns a node that has not yet checked or replaced the files that its start has skipped. */
function whoHasDamage({ members }: Cluster): string | undefined {
  const node = members.find(({ process }) => process?.storage.integrity !== "intact");
  return node === undefined ? undefined : `the files of node ${node.id} are not intact`;
}

function whatIsBuilt({ ledger }: Cluster): string | undefined {
  const index = ledger
    .indexedAt(ledger.lastIndex)
    .indexes.find(({ state }) => state === "building");
  return index && `the index ${index.name} is still being built`;
}

function whatDiffers(cluster: Cluster): string | undefined {
  const { leader, members } = cluster;
  if (leader === undefined) return "no leader";
  const lastIndex = leader.process?.replica.raft.lastIndex ?? 0;
  for (const { id, process } of members) {
    if (process === undefined) return `node ${id} is down`;
    if (process.storage.isRecovering) return `node ${id} is still recovering`;
    const { appliedIndex } = process.machine;
    if (appliedIndex < lastIndex) return `node ${id} applied ${appliedIndex} of ${lastIndex}`;
    if (!process.replica.isCaughtUp) return `node ${id} never learned that it has caught up`;
  }
  return undefined;
}

/** Checks that all states are equal to a replay of the whole log, and that every node is ready. */
function agree(cluster: Cluster): void {
  for (const node of cluster.nodes) node.observe();
  cluster.ledger.appliedBytes.checkAll();
  const spy = new ElementSpy();
  const replayed = cluster.ledger.replay(spy.openStore);
  spy.requireNoStrays(replayed, cluster.ledger.indexedAt(cluster.ledger.lastIndex));
  const expected = hashOf(replayed);
  for (const { id, process } of cluster.members) {
    if (process === undefined) continue;
    const hash = process.machine.snapshotHash();
    promised(
      "state-mismatch",
      hash === expected,
      () => `node ${id} ends in state ${hash}, replay gives ${expected}`,
    );
    cluster.ledger.holdsFields(id, process.machine.reader, "a healed node");
  }
}

/**
 * A simulated part is tiny, so staging one command can take a thousand round trips. The limit
 * begins anew while that command grows. A command that is staged again and again gains no time.
 */
async function waitFor(
  cluster: Cluster,
  limitMs: number,
  missing: () => string | undefined,
  kind: ViolationKind = "not-live",
): Promise<void> {
  const { scheduler, ledger } = cluster;
  let endMs = scheduler.nowMs + limitMs;
  let partCountMax = ledger.staging.partCount;
  for (;;) {
    if (ledger.staging.partCount > partCountMax) {
      partCountMax = ledger.staging.partCount;
      endMs = scheduler.nowMs + limitMs;
    }
    const what = missing();
    if (what === undefined) return;
    promised(kind, scheduler.nowMs < endMs, () => `after ${limitMs} ms of calm: ${what}`);
    await scheduler.playFor(STEP_MS);
  }
}
