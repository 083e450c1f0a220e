/**
 * Seeds for nightly runs with few kinds of faults and a long duration. Any change of timing changes
 * the run of a seed, so a seed guards no particular bug: that needs a test beside the code.
 */
import type { FaultKind } from "./faults/faults.ts";

export interface Regression {
  readonly seed: number;
  readonly faults: readonly FaultKind[];
  readonly durationMs: number;
  /** Whether to use only bare clients that do not list keys. */
  readonly plainClients?: boolean;
  /** Whether to keep the client with indexes, if the seed draws one. */
  readonly hasIndexes?: boolean;
}

export const REGRESSIONS: readonly Regression[] = [
  {
    seed: 327,
    faults: ["truncated-file", "kill-all"],
    durationMs: 12_000,
    plainClients: true,
  },
  {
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
    seed: 315,
    faults: ["partition", "power-loss", "death-in-call", "lost-file"],
    durationMs: 12_000,
    plainClients: true,
  },
  {
    seed: 5006,
    faults: ["one-way", "slow-disk", "write-error", "misdirected-write", "helical"],
    durationMs: 29_000,
    plainClients: true,
  },
  {
    seed: 5090,
    faults: ["torn-write", "bit-rot", "lost-file", "read-error"],
    durationMs: 82_500,
    plainClients: true,
  },
  {
    seed: 5052,
    faults: ["delay", "restart-storm"],
    durationMs: 25_000,
    plainClients: true,
  },
  {
    seed: 718,
    faults: ["duplicate", "flap", "death-in-call"],
    durationMs: 100_000,
    plainClients: true,
  },
  {
    seed: 197,
    faults: ["drop", "duplicate", "kill-all", "torn-write", "frozen-clock", "lost-file"],
    durationMs: 3_000,
    plainClients: true,
  },
  {
    seed: 1011,
    faults: ["kill", "hung-disk"],
    durationMs: 25_000,
    plainClients: true,
  },
  {
    seed: 330,
    faults: ["power-loss", "stall", "truncated-file"],
    durationMs: 100_000,
    plainClients: true,
  },
  {
    seed: 942,
    faults: ["drop", "one-way", "death-in-call", "hung-disk", "lost-file", "truncated-file"],
    durationMs: 25_000,
    plainClients: true,
  },
  {
    seed: 192,
    faults: ["remove-leader", "kill"],
    durationMs: 750,
  },
  {
    seed: 150,
    faults: ["wiped-disk", "kill", "drop"],
    durationMs: 12_000,
  },
  {
    seed: 900_057,
    faults: ["bit-rot"],
    durationMs: 100_000,
    plainClients: true,
  },
  {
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
    seed: 795_444_157,
    faults: ["torn-write", "resize", "counted-outages"],
    durationMs: 1_500,
  },
  {
    seed: 795_443_754,
    faults: ["kill", "replace-node", "interrupted-work"],
    durationMs: 8_000,
  },
  {
    seed: 412_770_119,
    faults: ["partition", "death-in-call", "stop", "moved-member"],
    durationMs: 4_000,
  },
  {
    seed: 592_291_427,
    faults: ["load"],
    durationMs: 250,
  },
  {
    seed: 592_291_304,
    faults: ["sick-minority"],
    durationMs: 2_000,
    plainClients: true,
  },
  {
    seed: 133_569_361,
    faults: ["duplicate", "slow-disk", "not-scheduled", "wiped-disk"],
    durationMs: 4_000,
  },
  {
    seed: 288_808_124,
    faults: ["disk-full", "lost-file", "not-scheduled", "wiped-founder"],
    durationMs: 8_000,
  },
  {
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
    seed: 9_747_290,
    faults: ["drop", "frozen-clock", "counted-outages"],
    durationMs: 8_000,
  },
  {
    seed: 807_640_205,
    faults: ["drift", "resize", "moved-member", "interrupted-work"],
    durationMs: 8_000,
  },
  {
    seed: 807_640_258,
    faults: ["frozen-clock", "counted-outages"],
    durationMs: 4_000,
  },
];
