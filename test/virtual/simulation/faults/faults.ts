/**
 * The faults of a simulation. Each kind has its own loop and random generator, so that removing one
 * does not change the others. A seed has a random few of them, because all faults at once would
 * hide what a few can cause. The tally counts how often each fault really happened.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import type { Cluster } from "../cluster.ts";
import { between, chance, exponential, fork, pick, pickAny } from "../environment/chance.ts";
import type { SimulatedNode } from "../node/node.ts";
import { ELECTION_TIMEOUT_MS, LEASE_DRIFT_BOUND, type Shape } from "../shape.ts";
import type { Manners } from "../workload/bare-client.ts";
import type { Client } from "../workload/client.ts";
import { countedOutages } from "./counted-outages.ts";
import { damageStrikes } from "./damage-faults.ts";
import { DAMAGE_KINDS } from "./disk-damage.ts";
import { interruptedWork } from "./interrupted-work.ts";
import { linkStrikes } from "./link-faults.ts";
import { MEMBERSHIP_KINDS, membershipStrikes } from "./membership-faults.ts";
import { movedMember } from "./moved-member.ts";
import { nodeStrikes } from "./node-faults.ts";
import { wipedDisk } from "./wiped-disk.ts";
import { wipedFounder } from "./wiped-founder.ts";

export const FAULT_KINDS = [
  "drop",
  "delay",
  "duplicate",
  "reorder",
  "partition",
  "one-way",
  "flap",
  "kill",
  "kill-all",
  "power-loss",
  "torn-write",
  "death-in-call",
  "stall",
  "restart-storm",
  "disk-full",
  "slow-disk",
  "hung-disk",
  "wall-clock",
  "drift",
  "frozen-clock",
  "retry-storm",
  "duplicate-request",
  "bad-sequence",
  "write-error",
  "sync-error",
  "bit-rot",
  "lost-file",
  "truncated-file",
  "misdirected-write",
  "read-error",
  "helical",
  // New kinds are appended, so that a seed still draws the same earlier ones.
  ...MEMBERSHIP_KINDS,
  "stop",
  "not-scheduled",
  "wrong-state",
  "wiped-disk",
  "engine-rot",
  "wiped-founder",
  "most-disks",
  "moved-member",
  // A tiny budget, large commands and long work. The second aims other faults at them, too.
  "long-commands",
  "interrupted-work",
  // Follows the other faults, because it has a check of its own (../checks/slow-liveness.ts).
  "all-slow",
  // The setting `clock=wall`, with wrong clocks on a minority.
  "counted-outages",
  // These two follow the other faults as well (../checks/healthy-majority.ts, outage-cost.ts).
  "sick-minority",
  "lost-majority",
  // A load without other faults, in a cluster of its own (../checks/bystanders.ts).
  "load",
] as const;

export type FaultKind = (typeof FAULT_KINDS)[number];

/** The effects of faults, which are counted where they occur. */
export const FAULT_EFFECTS = [
  "lost in a cut",
  "death in a call",
  "unflushed writes lost",
  "write torn",
  "ended with spare segments",
  "unflushed names lost",
  "torn-batch-cut",
  "allocation-failed",
  "allocation-recovered",
  "snapshot saved",
  "snapshot installed",
  "session expired",
  "sessions full",
  "refused: disk-full",
  "refused: log-full",
  "ended by a failed call",
  "stopped",
  "repaired: exact",
  "repaired: recovering",
  "whole again",
  "call refused",
  "a removed node is back",
  "promote refused: not-caught-up",
  "remove refused: change-pending",
  "pipelined write applied",
  "wrong state given up",
  "a wiped member was replaced",
  "a wiped member is back under its name",
  "a second cluster ends: recalled",
  "a wiped founder is back",
  "the best copy leads",
  "part staged",
  "long entry",
  "long script",
  "large command over budget",
  "staging interrupted",
  "long work interrupted",
  "outage of hanging disks",
  "outage of full disks",
] as const;

/** Applies a fault to one node immediately. */
export type Strike = (random: SeededRandom, victim: SimulatedNode) => void;

/** The context for strikes. */
export interface Striking {
  readonly cluster: Cluster;
  readonly clients: readonly Client[];
  /** Runs the function, unless the faults have ended by then. */
  readonly later: (delayMs: number, run: () => void) => void;
  /** Limits a duration, so that a fault that cannot be ended early ends with the others. */
  readonly bounded: (durationMs: number) => number;
}

/**
 * Long runs have pauses without new faults. A cluster that is always down gets few requests, but
 * some effects of a fault only show under load.
 */
const SPELL_MS = 12_000;
const LULL_MS = 8_000;

/** These kinds count themselves, because they do not always find anything to damage. */
const COUNTS_ITSELF: ReadonlySet<FaultKind> = new Set([
  ...DAMAGE_KINDS,
  "helical",
  ...MEMBERSHIP_KINDS,
  "restart-storm",
  "wrong-state",
  "wiped-disk",
  "engine-rot",
  "wiped-founder",
  "most-disks",
  "moved-member",
]);
const FAULT_CHANCE = 0.15;
const DAY_MS = 86_400_000;
const TEN_YEARS_MS = 3650 * DAY_MS;
/** The maximum drift of a clock if there is no lease. */
const DRIFT_MAX = 0.5;

export function drawFaults(seed: number): readonly FaultKind[] {
  const random = fork(seed, "faults");
  return FAULT_KINDS.filter(() => chance(random, FAULT_CHANCE));
}

export function drawManners(seed: number, kinds: readonly FaultKind[]): Manners {
  const random = fork(seed, "manners");
  const duplicate = pick(random, [0.05, 0.3]);
  const badSequence = pick(random, [0.02, 0.1]);
  return {
    duplicate: kinds.includes("duplicate-request") ? duplicate : 0,
    badSequence: kinds.includes("bad-sequence") ? badSequence : 0,
  };
}

/** A lease assumes a maximum clock drift, and guarantees nothing beyond it. */
function isAllowed(kind: FaultKind, { timing }: Shape): boolean {
  return kind !== "frozen-clock" || timing.leaseDriftBound === undefined;
}

export class Faults {
  readonly #cluster: Cluster;
  readonly #strikes: ReadonlyMap<FaultKind, Strike>;
  #isOver = false;

  constructor(
    cluster: Cluster,
    clients: readonly Client[],
    kinds: readonly FaultKind[],
    endMs: number,
  ) {
    this.#cluster = cluster;
    const striking: Striking = {
      cluster,
      clients,
      later: (delayMs, run) => this.#later(delayMs, run),
      bounded: (durationMs) => Math.min(durationMs, endMs - cluster.scheduler.nowMs),
    };
    this.#strikes = new Map([
      ...linkStrikes(striking),
      ...nodeStrikes(striking),
      ...damageStrikes(striking),
      ...membershipStrikes(striking),
      ["wiped-disk", wipedDisk(cluster)],
      ["wiped-founder", wipedFounder(striking)],
      ["moved-member", movedMember(cluster)],
      ["interrupted-work", interruptedWork(striking, (kind) => this.#strikes.get(kind))],
    ]);
    for (const kind of kinds) {
      if (isAllowed(kind, cluster.shape)) this.#install(kind, fork(cluster.seed, `fault ${kind}`));
    }
  }

  /** Stops all faults and repairs their effects. */
  end(): void {
    this.#isOver = true;
    const { network, nodes, scheduler } = this.#cluster;
    network.calm();
    this.#cluster.longSteps.workMs = 0;
    // If no log is kept for a slow transfer, a member needs one snapshot after the other.
    if (this.#cluster.shape.snapshots.heldBytesMax === 0) network.pieceMs = 0;
    for (const node of nodes) {
      for (const other of nodes) {
        while (network.isCut(node.id, other.id)) network.mend(node.id, other.id);
      }
      node.drive.isFull = false;
      node.drive.latencyMsMax = this.#cluster.shape.diskMsMax;
      node.drive.dieAfter(0, "everything");
      node.drive.fail(undefined);
      node.wallClockErrorMs = 0;
      node.setClockRate(1);
      scheduler.after(0, () => node.start());
    }
  }

  #install(kind: FaultKind, random: SeededRandom): void {
    switch (kind) {
      case "drop":
      case "delay":
      case "duplicate":
      case "reorder":
        this.#spoilLinks(kind, random);
        return;
      case "drift":
        this.#drift(random);
        return;
      case "wall-clock":
        // A majority of wrong clocks may end keys at any time, but no lease.
        this.#cluster.earlyExpiry.areClocksWrong = true;
        this.#every(random, 400, (node) => {
          this.#cluster.tally.count(kind);
          node.wallClockErrorMs = Math.floor(between(random, -TEN_YEARS_MS, TEN_YEARS_MS));
        });
        return;
      case "counted-outages":
        this.#every(random, 400, countedOutages(this.#cluster, random));
        return;
      case "long-commands":
        this.#cluster.tally.count(kind);
        return;
      case "all-slow":
      case "sick-minority":
      case "lost-majority":
      case "load":
        return;
      case "duplicate-request":
      case "bad-sequence":
        // The clients cause these faults themselves.
        return;
      default: {
        const strike = this.#strikes.get(kind);
        this.#every(random, pick(random, [1200, 2500, 5000]), (victim) => {
          this.#cluster.trace.note(`fault: ${kind}`);
          if (!COUNTS_ITSELF.has(kind)) this.#cluster.tally.count(kind);
          strike?.(random, victim);
        });
      }
    }
  }

  /** Applies faults of links, which last until all faults end and are counted per message. */
  #spoilLinks(kind: "drop" | "delay" | "duplicate" | "reorder", random: SeededRandom): void {
    const { faults } = this.#cluster.network;
    const delay = (often: number, delayMsMax: number): void => {
      faults.delay = Math.max(faults.delay, often);
      faults.delayMsMax = Math.max(faults.delayMsMax, delayMsMax);
    };
    switch (kind) {
      case "drop":
        faults.drop = pick(random, [0.01, 0.1, 0.3]);
        return;
      case "duplicate":
        faults.duplicate = pick(random, [0.02, 0.1, 0.5]);
        faults.duplicateDelayMsMax = pick(random, [5, 500, 60_000]);
        return;
      case "reorder":
        faults.reorder = true;
        delay(0.1, 20);
        return;
      case "delay": {
        const often = pick(random, [0.02, 0.2, 1]);
        delay(often, pick(random, [50, ELECTION_TIMEOUT_MS, 10 * ELECTION_TIMEOUT_MS]));
      }
    }
  }

  /** Changes the clock rates all the time. With a lease, they stay within its drift bound. */
  #drift(random: SeededRandom): void {
    const { nodes, shape, tally } = this.#cluster;
    const hasLease = shape.timing.leaseDriftBound !== undefined;
    const driftMax = hasLease ? LEASE_DRIFT_BOUND / 2.2 : DRIFT_MAX;
    this.#cluster.earlyExpiry.rateMax = 1 + driftMax;
    for (const node of nodes) {
      node.setClockRate(1 + between(random, -driftMax, driftMax));
      tally.count("drift");
    }
  }

  /** The leader is chosen more often, because its faults are the most interesting ones. */
  #every(random: SeededRandom, meanMs: number, strike: (victim: SimulatedNode) => void): void {
    this.#later(exponential(random, meanMs), () => {
      const { leader, nodes, scheduler } = this.#cluster;
      const isLull = scheduler.nowMs % (SPELL_MS + LULL_MS) >= SPELL_MS;
      const anyone = pickAny(random, nodes);
      const victim = chance(random, 0.4) ? (leader ?? anyone) : anyone;
      if (victim !== undefined && !isLull) strike(victim);
      this.#every(random, meanMs, strike);
    });
  }

  #later(delayMs: number, run: () => void): void {
    this.#cluster.scheduler.after(delayMs, () => {
      if (!this.#isOver) run();
    });
  }
}
