/**
 * Faults of the processes, disks and clocks of single nodes, and clients that all reconnect at
 * once.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import type { CrashKeeps } from "../../../../storage/testing/simulated-disk.ts";
import { promised } from "../checks/violation.ts";
import { between, chance, exponential, pick, pickAny } from "../environment/chance.ts";
import { FROZEN_RATE } from "../environment/simulated-clock.ts";
import type { SimulatedNode } from "../node/node.ts";
import { ELECTION_TIMEOUT_MS, ELECTION_TIMEOUT_MS_MAX } from "../shape.ts";
import type { FaultKind, Strike, Striking } from "./faults.ts";

const TORN: readonly [CrashKeeps, ...CrashKeeps[]] = ["prefix", "subset", "zeros"];
const ANYTHING: readonly [CrashKeeps, ...CrashKeeps[]] = ["everything", "nothing", ...TORN];
const DOWN_MS_MAX = 1_500;
const RESTARTS = 4;
const STORM_PERIOD_MS_MAX = 5 * ELECTION_TIMEOUT_MS;
const BURST = 10;
const PAUSES = 10;
const PAUSES_WITHIN_MS = 2_000;
const PAUSE_MS_MIN = 50;
const PAUSE_MS_MAX = 500;
const LONG_PAUSE_MS = 3_000;
const LONG_PAUSE_CHANCE = 0.03;
/** A node fails during one of its next calls that change the disk, up to this number. */
const CALLS_TO_DEATH_MAX = 40;
/**
 * By this time a leader must have noticed that its disk hangs, regardless of its clock rate, if its
 * followers have been quick.
 */
const HUNG_MS_MIN = 8 * ELECTION_TIMEOUT_MS_MAX;

export function nodeStrikes(striking: Striking): readonly (readonly [FaultKind, Strike])[] {
  const { clients, later } = striking;
  return [
    ["kill", (random, victim) => crash(striking, random, victim, "everything")],
    ["stop", (random, victim) => victim.stop(between(random, 5, DOWN_MS_MAX))],
    ["power-loss", (random, victim) => crash(striking, random, victim, "nothing")],
    ["torn-write", (random, victim) => crash(striking, random, victim, pick(random, TORN))],
    ["kill-all", crashAll(striking)],
    ["restart-storm", restartStorm(striking)],
    [
      "death-in-call",
      (random, victim) => {
        const calls = 1 + random.below(CALLS_TO_DEATH_MAX);
        victim.drive.dieAfter(calls, pick(random, ANYTHING));
      },
    ],
    [
      "stall",
      (random, victim) => {
        const meanMs = pick(random, [60, 400, 2000]);
        victim.stall(striking.bounded(exponential(random, meanMs)));
      },
    ],
    ["not-scheduled", starve(striking)],
    ["write-error", (_random, victim) => victim.drive.fail("write")],
    ["sync-error", (_random, victim) => victim.drive.fail("sync")],
    ["disk-full", fillDisk(striking)],
    ["slow-disk", slowDisk(striking)],
    ["hung-disk", hangDisk(striking)],
    [
      "frozen-clock",
      (random, victim) => {
        victim.setClockRate(FROZEN_RATE);
        later(between(random, 100, DOWN_MS_MAX), () => victim.setClockRate(1));
      },
    ],
    [
      "retry-storm",
      () => {
        for (const client of clients) client.burst(BURST);
      },
    ],
  ];
}

function crash(
  { later }: Striking,
  random: SeededRandom,
  victim: SimulatedNode,
  keeps: CrashKeeps,
): void {
  victim.crash(keeps);
  later(between(random, 5, DOWN_MS_MAX), () => victim.start());
}

function crashAll(striking: Striking): Strike {
  return (random) => {
    const keeps = pick<CrashKeeps>(random, ["everything", "nothing", "subset"]);
    for (const node of striking.cluster.nodes) crash(striking, random, node, keeps);
  };
}

/**
 * Restarts every node repeatedly, at different intervals. Only one such storm runs at a time,
 * because two would act like a long outage.
 */
function restartStorm({ cluster, later }: Striking): Strike {
  let isOverAtMs = 0;
  return (random) => {
    const { nowMs } = cluster.scheduler;
    if (nowMs < isOverAtMs) return;
    cluster.tally.count("restart-storm");
    isOverAtMs = nowMs + RESTARTS * STORM_PERIOD_MS_MAX;
    for (const node of cluster.nodes) {
      const periodMs = between(random, 0.5 * ELECTION_TIMEOUT_MS, STORM_PERIOD_MS_MAX);
      for (let turn = 0; turn < RESTARTS; turn += 1) {
        later(turn * periodMs, () => node.crash("everything"));
        later((turn + 0.25) * periodMs, () => node.start());
      }
    }
  };
}

/**
 * Simulates machines that are busy with other work, so that any process may have to wait for the
 * CPU. Some waits are longer than any lease.
 */
function starve({ cluster, later, bounded }: Striking): Strike {
  return (random) => {
    for (let pause = 0; pause < PAUSES; pause += 1) {
      later(between(random, 0, PAUSES_WITHIN_MS), () => {
        const isLong = chance(random, LONG_PAUSE_CHANCE);
        const pauseMs = isLong ? LONG_PAUSE_MS : between(random, PAUSE_MS_MIN, PAUSE_MS_MAX);
        pickAny(random, cluster.nodes)?.stall(bounded(pauseMs));
      });
    }
  };
}

function fillDisk({ cluster, later }: Striking): Strike {
  return (random, victim) => {
    const victims = chance(random, 0.2) ? cluster.nodes : [victim];
    for (const node of victims) node.drive.isFull = true;
    later(between(random, 300, 5000), () => {
      for (const node of victims) node.drive.isFull = false;
    });
  };
}

function slowDisk({ cluster, later }: Striking): Strike {
  return (random, victim) => {
    victim.drive.latencyMsMax = pick(random, [40, 150, 600]);
    later(between(random, 200, 3000), () => {
      victim.drive.latencyMsMax = cluster.shape.diskMsMax;
    });
  };
}

/** A leader that cannot write must give up its leadership soon (docs/design/disk.md). */
function hangDisk({ cluster, bounded }: Striking): Strike {
  return (random, victim) => {
    const { scheduler, nodes } = cluster;
    const durationMs = bounded(between(random, 100, 6000));
    const { drive } = victim;
    drive.hungUntilMs = Math.max(drive.hungUntilMs, scheduler.nowMs + durationMs);
    if (durationMs < HUNG_MS_MIN || nodes.length === 1) return;
    const { process } = victim;
    let aheadIndex = 0;
    scheduler.after(ELECTION_TIMEOUT_MS_MAX, () => {
      aheadIndex = process?.replica.raft.commitIndex ?? 0;
    });
    scheduler.after(durationMs - 1, () => {
      if (process === undefined || victim.process !== process || process.clock.isStalled) return;
      const { role, term, stableIndex, configuration } = process.replica.raft;
      // The only voter cannot give up its leadership to another node.
      if (configuration.members.filter((member) => member.role === "voter").length === 1) return;
      const isBehind = stableIndex < aheadIndex;
      promised(
        "not-live",
        role !== "leader" || !isBehind,
        () => `node ${victim.id} still leads term ${term} after its disk hung for ${durationMs} ms`,
      );
    });
  };
}
