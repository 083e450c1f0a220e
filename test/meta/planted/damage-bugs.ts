/** Bugs with members whose disks lost more than Raft expects (raft/recovering.ts). */
import { type PlantedBug, simulation, testFile } from "./planted-bug.ts";

export const DAMAGE_BUGS: readonly PlantedBug[] = [
  {
    number: 132,
    title: "a leader counts no follower that recovers, and steps down before any of them is whole",
    edits: [
      {
        file: "raft/progress.ts",
        find: "    this.#heardAwakeMs = awakeMs;\n    if (isRecovering) return false;",
        replace: "    if (isRecovering) return false;\n    this.#heardAwakeMs = awakeMs;",
      },
      {
        file: "raft/dispatch.ts",
        find: "  role.patience.silenceEnded(",
        replace: "  if (!isRecovering) role.patience.silenceEnded(",
      },
    ],
    finders: [simulation("most-disks")],
  },
  {
    number: 133,
    title: "committed entries are taken for those of the leader without a look",
    edits: [
      {
        file: "raft/follower.ts",
        find: "if (behind >= 0 && contradictsCommitted(state, append)) return;",
        replace: "",
      },
    ],
    finders: [testFile("test/virtual/outlived.slow.test.ts")],
  },
  {
    number: 134,
    title: "a voter that was passed over gives up the only copy of what it acknowledged",
    edits: [
      {
        file: "server/replica/health/state-guard.ts",
        find: 'const isKept = role !== "learner" && role !== "observer";',
        replace: "const isKept = false;",
      },
    ],
    finders: [testFile("test/virtual/outlived.slow.test.ts")],
  },
  {
    number: 135,
    title: "a snapshot that a later term goes on with arrives in the first one, and is refused",
    edits: [
      {
        file: "server/replica/peer/snapshots/snapshot-receiver.ts",
        find: "    present.heard(piece);\n",
        replace: "",
      },
    ],
    finders: [testFile("server/replica/peer/snapshots/snapshot-transfer.test.ts")],
  },
  {
    number: 136,
    title: "a removed node with a damaged disk asks forever for what nobody lends it",
    edits: [
      {
        file: "server/node/repair/repairing-replica.ts",
        find: "refusedBy: (id) => this.#ownRemoval.refusedBy(id),",
        replace: "refusedBy: () => {},",
      },
    ],
    finders: [testFile("server/node/repair/repairing-replica.test.ts")],
  },
];
