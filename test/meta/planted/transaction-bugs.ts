/** Bugs that break the atomicity of transactions. */
import { type PlantedBug, testFile } from "./planted-bug.ts";

export const TRANSACTION_BUGS: readonly PlantedBug[] = [
  {
    number: 108,
    title: "an operation that cannot be done leaves those before it done",
    edits: [
      {
        file: "server/kv/3-execution/transaction/executor.ts",
        find: "if (refusal !== undefined) return refusal;",
        replace: "if (refusal !== undefined && operations.length === 0) return refusal;",
      },
    ],
    finders: [testFile("server/kv/3-execution/transaction/transaction.test.ts")],
  },
  {
    number: 109,
    title: "each condition on a range may look at as many keys as all of them together",
    edits: [
      {
        file: "server/kv/3-execution/values/compare.ts",
        find: "records.isUnchanged(range, revision, left)",
        replace: "records.isUnchanged(range, revision, { ...left })",
      },
    ],
    finders: [testFile("server/kv/3-execution/transaction/transaction.test.ts")],
  },
  {
    number: 110,
    title: "a transaction that only reads shows what this node has, not the latest",
    edits: [
      {
        file: "server/api/http/transactions/route.ts",
        find: "return runRead(gateway, asked, (reader, used) => {",
        replace: 'return runRead(gateway, { ...asked, consistency: "stale" }, (reader, used) => {',
      },
    ],
    finders: [testFile("server/api/http/transactions/route.test.ts")],
  },
  {
    number: 111,
    title: "a key is deleted with its range and written, in whatever order it comes",
    edits: [
      {
        file: "server/api/http/transactions/written-twice.ts",
        find: "operations.flatMap(spanOf)",
        replace: "operations.filter(({ kind }) => kind === 'delete-range').flatMap(spanOf)",
      },
    ],
    finders: [testFile("server/api/http/transactions/route.test.ts")],
  },
  {
    number: 141,
    title: "ours: a transaction that writes is done by the node that was asked, and by no other",
    edits: [
      {
        file: "server/api/etcd/services/transaction.ts",
        find: "if (!readsOnly(transaction)) {",
        replace:
          "if (!readsOnly(transaction) && request.success.every(({ request_txn }) => !request_txn)) {",
      },
      {
        file: "server/kv/3-execution/transaction/executor.ts",
        find: 'assert(readsOnly(transaction), "what changes the state comes from the log");',
        replace: "",
      },
    ],
    finders: [testFile("server/api/etcd/services/transaction.slow.test.ts")],
  },
  {
    number: 241,
    title: "a put replaces a queue",
    edits: [
      {
        file: "server/kv/3-execution/transaction/losses.ts",
        find: "if (head === undefined || !isMet(",
        replace: "if (head !== null || !isMet(",
      },
    ],
    finders: [testFile("test/conformance/spared-collections.slow.test.ts")],
  },
  {
    number: 242,
    title: "a transaction deletes the part of a range that its answer has cut",
    edits: [
      {
        file: "server/kv/3-execution/transaction/losses.ts",
        find: "if (this.#bytesLeft <= 0) return false;",
        replace: "",
      },
    ],
    finders: [testFile("test/conformance/exact-transactions.slow.test.ts")],
  },
];
