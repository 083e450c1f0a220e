/**
 * The small groups whose states are searched. Each model only allows the events that its subject
 * needs, since every additional event multiplies the states. Together they cover all parts of the
 * core except leases, recovering members and reading entries back from the disk.
 */
import type { Model } from "./group.ts";

const THREE = ["voter", "voter", "voter"] as const;

export const MODELS: readonly Model[] = [
  {
    name: "elections",
    members: THREE,
    start: { kind: "new" },
    hasLateDisk: false,
    changes: [],
    allowed: { lapse: 1, restart: 1 },
  },
  {
    name: "votes on a slow disk",
    members: THREE,
    start: { kind: "new" },
    hasLateDisk: true,
    changes: [],
    allowed: { lapse: 1, restart: 1 },
  },
  {
    name: "replication",
    members: THREE,
    start: { kind: "led" },
    hasLateDisk: false,
    changes: [],
    allowed: { lapse: 1, propose: 2 },
  },
  {
    name: "old entries (Figure 8)",
    members: THREE,
    start: {
      kind: "disks",
      disks: [
        { term: 3, vote: 0, log: [1, 2] },
        { term: 3, vote: 2, log: [1, 3] },
        { term: 3, vote: 2, log: [1] },
      ],
    },
    hasLateDisk: false,
    changes: [],
    allowed: { lapse: 1 },
  },
  {
    name: "reads",
    members: THREE,
    start: { kind: "led" },
    hasLateDisk: false,
    changes: [],
    allowed: { lapse: 1, propose: 1, read: 1 },
  },
  {
    name: "reads of a new leader",
    members: THREE,
    start: {
      kind: "disks",
      disks: [
        { term: 1, vote: 2, log: [1, 1] },
        { term: 1, vote: 2, log: [1, 1], compacted: 2 },
        { term: 1, vote: 2, log: [1, 1] },
      ],
    },
    hasLateDisk: false,
    changes: [],
    allowed: { lapse: 1, read: 1 },
  },
  {
    name: "messages that arrive twice",
    members: THREE,
    start: { kind: "led" },
    hasLateDisk: false,
    changes: [],
    allowed: { lapse: 1, propose: 1, repeat: 1 },
  },
  {
    name: "snapshots",
    members: THREE,
    start: {
      kind: "disks",
      disks: [
        { term: 2, vote: 1, log: [1, 2, 2], compacted: 2 },
        { term: 2, vote: 1, log: [1, 2, 2] },
        // The entries after the first one were never committed.
        { term: 2, vote: 1, log: [1, 1, 1] },
      ],
    },
    hasLateDisk: false,
    changes: [],
    allowed: { lapse: 1, propose: 1, compact: 1, restart: 1 },
  },
  {
    name: "handing over",
    members: THREE,
    start: { kind: "led" },
    hasLateDisk: false,
    changes: [],
    allowed: { propose: 1, transfer: 1, restart: 1 },
  },
  {
    name: "members",
    members: ["voter", "voter", "learner"],
    start: { kind: "led" },
    hasLateDisk: false,
    changes: [
      { kind: "promote", id: 3 },
      { kind: "remove", id: 1 },
    ],
    allowed: { lapse: 1 },
  },
  {
    name: "members, from one on",
    members: ["voter", "learner", "learner"],
    start: { kind: "led" },
    hasLateDisk: false,
    changes: [
      { kind: "promote", id: 2 },
      { kind: "promote", id: 3 },
    ],
    allowed: { lapse: 1 },
  },
];
