/** Bugs behind the port for clients of etcd. */
import { type PlantedBug, testFile } from "./planted-bug.ts";

export const ETCD_BUGS: readonly PlantedBug[] = [
  {
    number: 147,
    title: "an inner transaction is a revision of its own, so a watch sees half of the outer one",
    edits: [
      {
        file: "server/kv/3-execution/transaction/nested-transactions.ts",
        find: 'if ("parts" in part) return this.#execute(part, revision, moment);',
        replace: 'if ("parts" in part) return this.#execute(part, revision + 1, moment);',
      },
    ],
    finders: [testFile("server/kv/3-execution/transaction/nested-transactions.test.ts")],
  },
  {
    number: 148,
    title: "a client is granted the lease of another one, whose keys then live and end with it",
    edits: [
      {
        file: "server/kv/3-execution/coordination/lessor.ts",
        find: "if (found !== undefined) return TAKEN;",
        replace: "",
      },
    ],
    finders: [testFile("server/kv/3-execution/coordination/coordinator.slow.test.ts")],
  },
  {
    number: 149,
    title: "a compaction also removes the revision from which its client goes on",
    edits: [
      {
        file: "server/api/etcd/services/compaction.ts",
        find: "encodeCompactBefore(revision)",
        // A number that cannot be encoded would leave the test without an answer.
        replace: "encodeCompactBefore(Math.min(revision + 1, Number.MAX_SAFE_INTEGER))",
      },
    ],
    finders: [testFile("server/api/etcd/services/transaction.slow.test.ts")],
  },
  {
    number: 230,
    title: "a transaction that only reads is stale",
    edits: [
      {
        file: "server/api/etcd/services/transaction.ts",
        find: 'isSerializable(request) ? "stale" : "linearizable"',
        replace: '"stale"',
      },
    ],
    finders: [testFile("server/api/etcd/services/reading-transaction.test.ts")],
  },
];
