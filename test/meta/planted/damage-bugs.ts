/** Bugs with members whose disks lost more than Raft expects (raft/recovering.ts). */
import { type PlantedBug, simulation, testFile } from "./planted-bug.ts";

const HIDDEN_DAMAGE = testFile("test/virtual/simulation/hidden-damage.slow.test.ts");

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
        find: "  state.timing.silenceEnded(",
        replace: "  if (!isRecovering) state.timing.silenceEnded(",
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
    finders: [testFile("server/replica/peer/snapshots/snapshot-transfer.slow.test.ts")],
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
  {
    number: 203,
    title: "a start from a memory image hides a damaged log until the image is discarded",
    edits: [
      {
        file: "storage/skipped-files.ts",
        find: "else checkSkippedLog(this.#deps, this.#log, () => this.#isCancelled, done);",
        replace: "else done(undefined);",
      },
    ],
    finders: [HIDDEN_DAMAGE, simulation("stop", "bit-rot", "read-error", "truncated-file")],
  },
  {
    number: 203,
    title: "an image is removed while it is the only copy of the data",
    edits: [
      {
        file: "server/replica/snapshots/next-start.ts",
        find: 'isInTheWay && storage.integrity === "intact"',
        replace: "isInTheWay",
      },
    ],
    finders: [HIDDEN_DAMAGE],
  },
  {
    number: 203,
    title: "a stop leaves an image as the only copy of the data",
    edits: [{ file: "server/replica/ending.ts", find: "if (goesOn()) {", replace: "if (false) {" }],
    finders: [HIDDEN_DAMAGE],
  },
];
