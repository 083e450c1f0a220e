/**
 * Seeds that found a fault in the past. Every change of timing, here or in production code, changes
 * the run of a seed, so these no longer reproduce the same run. Tests beside the code cover the
 * faults themselves. The seeds remain as runs with few faults and a long duration.
 */
import type { FaultKind } from "./faults/faults.ts";

export interface Regression {
  readonly found: string;
  readonly seed: number;
  readonly faults: readonly FaultKind[];
  readonly durationMs: number;
  /**
   * Whether to use only bare clients that do not list keys, as the run that found the fault did.
   */
  readonly plainClients?: boolean;
}

export const REGRESSIONS: readonly Regression[] = [
  {
    found: "the survey of a segment cut inside a repeated batch took the end of the log for known",
    seed: 327,
    faults: ["truncated-file", "kill-all"],
    durationMs: 12_000,
    plainClients: true,
  },
  {
    found: "a snapshot lent for a repair came late, and the core took the lender for a leader",
    seed: 326,
    faults: [
      "duplicate",
      "reorder",
      "one-way",
      "stall",
      "hung-disk",
      "drift",
      "bit-rot",
      "lost-file",
    ],
    durationMs: 12_000,
    plainClients: true,
  },
  {
    found: "the oldest segment was gone, and the rest of the log had no entry to tell it",
    seed: 315,
    faults: ["partition", "power-loss", "death-in-call", "lost-file"],
    durationMs: 12_000,
    plainClients: true,
  },
  {
    found: "a sector written over by another of its batch gave back old entries as the newest",
    seed: 5006,
    faults: ["one-way", "slow-disk", "write-error", "misdirected-write", "helical"],
    durationMs: 29_000,
    plainClients: true,
  },
  {
    found: "rot in a sector of a segment's earlier life brought back old entries as the newest",
    seed: 5090,
    faults: ["torn-write", "bit-rot", "lost-file", "read-error"],
    durationMs: 82_500,
    plainClients: true,
  },
  {
    found: "a term without a vote made nodes with empty logs forget that they may vote",
    seed: 5052,
    faults: ["delay", "restart-storm"],
    durationMs: 25_000,
    plainClients: true,
  },
  {
    found: "a straggler of an earlier process made the leader drop all that a node forwarded",
    seed: 718,
    faults: ["duplicate", "flap", "death-in-call"],
    durationMs: 100_000,
    plainClients: true,
  },
  {
    found: "a segment was lost whole before the hard-state file named it",
    seed: 197,
    faults: ["drop", "duplicate", "kill-all", "torn-write", "frozen-clock", "lost-file"],
    durationMs: 3_000,
    plainClients: true,
  },
  {
    found: "a second hang shortened the first, and the simulator blamed the leader",
    seed: 1011,
    faults: ["kill", "hung-disk"],
    durationMs: 25_000,
    plainClients: true,
  },
  {
    found: "prepared space cut inside a page became a segment that no later start could read",
    seed: 330,
    faults: ["power-loss", "stall", "truncated-file"],
    durationMs: 100_000,
    plainClients: true,
  },
  {
    found: "the description of a damaged batch read behind the end of a file that was cut",
    seed: 942,
    faults: ["drop", "one-way", "death-in-call", "hung-disk", "lost-file", "truncated-file"],
    durationMs: 25_000,
    plainClients: true,
  },
  {
    found: "a leader removed itself while one of the two left had never come to life",
    seed: 192,
    faults: ["remove-leader", "kill"],
    durationMs: 750,
  },
  {
    found: "a leader that was replaced under its own name was refused by who knew the one before",
    seed: 150,
    faults: ["wiped-disk", "kill", "drop"],
    durationMs: 12_000,
  },
  {
    found: "a node without peers found damage later that its start from an image had skipped",
    seed: 900_057,
    faults: ["bit-rot"],
    durationMs: 100_000,
    plainClients: true,
  },
  {
    found: "a command of 940 parts was still being staged when the check of liveness gave up",
    seed: 667_606_875,
    faults: [
      "partition",
      "bit-rot",
      "helical",
      "concurrent-changes",
      "wiped-founder",
      "long-commands",
    ],
    durationMs: 8_000,
  },
  {
    found: "the wrong clock of one of two voters was polled after it had become the sole voter",
    seed: 795_444_157,
    faults: ["torn-write", "resize", "counted-outages"],
    durationMs: 1_500,
  },
  {
    found: "without kept log, slow transfers of snapshots outlasted the check of liveness",
    seed: 795_443_754,
    faults: ["kill", "replace-node", "interrupted-work"],
    durationMs: 8_000,
  },
  {
    found:
      "the operator never repeated a replaced move, since the moved member still had the entry",
    seed: 412_770_119,
    faults: ["partition", "death-in-call", "stop", "moved-member"],
    durationMs: 4_000,
  },
  {
    found: "a leader stepped down while its followers' answers waited behind forwarded writes",
    seed: 592_291_427,
    faults: ["load"],
    durationMs: 250,
  },
  {
    found: "the simulator paused a healthy node, which then waited longer for a sick leader",
    seed: 592_291_304,
    faults: ["sick-minority"],
    durationMs: 2_000,
    plainClients: true,
  },
  {
    found: "a request that was lost with a node's state still reached the former replica",
    seed: 133_569_361,
    faults: ["duplicate", "slow-disk", "not-scheduled", "wiped-disk"],
    durationMs: 4_000,
  },
  {
    found: "the check of expiry gave a paused leader no time to notice an outage",
    seed: 288_808_124,
    faults: ["disk-full", "lost-file", "not-scheduled", "wiped-founder"],
    durationMs: 8_000,
  },
  {
    found: "a start took a misdirected sector for the header of a segment's first batch",
    seed: 288_808_173,
    faults: [
      "kill-all",
      "misdirected-write",
      "promote",
      "wiped-disk",
      "engine-rot",
      "moved-member",
    ],
    durationMs: 8_000,
  },
  {
    found: "the specification gave a repeated change of expiry a record that tokens guard",
    seed: 795_604_556,
    faults: [
      "reorder",
      "power-loss",
      "stall",
      "duplicate-request",
      "bad-sequence",
      "sync-error",
      "lost-file",
      "add-learner",
      "not-scheduled",
    ],
    durationMs: 8_000,
  },
  {
    found: "a wall clock that stepped back hid the time that a frozen monotonic clock had lost",
    seed: 9_747_290,
    faults: ["drop", "frozen-clock", "counted-outages"],
    durationMs: 8_000,
  },
  {
    found:
      "the simulated operator left a moved member at its old address, since it was to be removed",
    seed: 807_640_205,
    faults: ["drift", "resize", "moved-member", "interrupted-work"],
    durationMs: 8_000,
  },
  {
    found: "a low offset and an unnoticed loss of time added up, and a jump shortened a key",
    seed: 807_640_258,
    faults: ["frozen-clock", "counted-outages"],
    durationMs: 4_000,
  },
];
