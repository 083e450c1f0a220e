/**
 * Bugs with lost data other than entries: the voters, the addresses of members, and the end of the
 * log.
 */
import { type PlantedBug, SWARM, testFile } from "./planted-bug.ts";

export const RECOVERY_BUGS: readonly PlantedBug[] = [
  {
    number: 121,
    title: "all voters of an old configuration elect, and the only copy is with a new one",
    edits: [
      {
        file: "raft/voting.ts",
        find: "if (!knowsVoters(state, envelope, request)) return false;",
        replace: "if (!knowsVoters(state, envelope, request)) state.lostVoters = undefined;",
      },
    ],
    finders: [
      SWARM,
      testFile("raft/lost-voters.test.ts"),
      testFile("test/virtual/simulation/membership.slow.test.ts"),
    ],
  },
  {
    number: 121,
    title:
      "an entry that changes who votes is acknowledged before that is known apart from the log",
    edits: [
      {
        file: "storage/log/wal.ts",
        find: "if (isBegun && hardStateFile.voters === batch.voters) {",
        replace: "if (isBegun) {",
      },
    ],
    finders: [testFile("storage/log/lost-end.test.ts")],
  },
  {
    number: 122,
    title: "zeros in the place of the last writes are taken for never written",
    edits: [
      {
        file: "storage/log/log-recovery.ts",
        find: "this.#checkLast(sequence, scanned.batches.at(-1));",
        replace: "",
      },
    ],
    finders: [testFile("storage/log/lost-end.test.ts")],
  },
  {
    number: 123,
    title: "a member that was away answers others where they were before they moved",
    edits: [
      {
        file: "server/replica/members/accepted-callers.ts",
        find: "this.#locate(caller);",
        replace: "",
      },
    ],
    finders: [
      testFile("server/replica/members/accepted-callers.test.ts"),
      testFile("test/virtual/simulation/membership.slow.test.ts"),
    ],
  },
  {
    number: 138,
    title: "backups are removed for another cluster whose id begins alike",
    edits: [
      {
        file: "server/node/backup/names.ts",
        find: "if (mark !== undefined) return mark === clusterMark(cluster);",
        replace: "if (mark !== undefined) return cluster.startsWith(digits);",
      },
    ],
    finders: [testFile("server/node/backup/keep.test.ts")],
  },
  {
    number: 140,
    title: "backups of a lost cluster are removed for one that was restored again",
    edits: [
      {
        file: "server/node/backup/keep.ts",
        find: "isAhead(archive, newest) || ",
        replace: "",
      },
    ],
    finders: [testFile("server/node/backup/keep.test.ts")],
  },
];
