/** Bugs in which the client library accepts wrong answers, or makes other calls wait. */
import { type PlantedBug, testFile } from "./planted-bug.ts";

export const CLIENT_BUGS: readonly PlantedBug[] = [
  {
    number: 83,
    title: "the page of a captive portal is a value",
    edits: [
      {
        file: "clients/transport/cluster-identity.ts",
        find: "cluster !== undefined && cluster === this.#id;",
        replace: "cluster === undefined || cluster === this.#id;",
      },
    ],
    finders: [testFile("clients/transport/strangers.test.ts")],
  },
  {
    number: 84,
    title: "a leader's old address leads writes into another cluster",
    edits: [
      {
        file: "clients/transport/cluster-identity.ts",
        find: "return this.#id === undefined || this.#members.has(endpoint);",
        replace: 'return endpoint !== "";',
      },
    ],
    finders: [testFile("clients/transport/strangers.test.ts")],
  },
  {
    number: 85,
    title: "each try ends after two seconds, however slow its line is",
    edits: [
      {
        file: "clients/transport/node-watch.ts",
        find: 'isWell = kind === "answer";',
        replace: 'isWell = kind === "refusal";',
      },
    ],
    finders: [testFile("clients/transport/patience.test.ts")],
  },
  {
    number: 86,
    title: "a burst of reads takes all connections of a node",
    edits: [
      {
        file: "clients/transport/call-slots.ts",
        find: "const CALLS_MAX = 48;",
        replace: "const CALLS_MAX = 48_000;",
      },
    ],
    finders: [testFile("clients/transport/call-slots.slow.test.ts")],
  },
  {
    number: 221,
    title: "the close uses up a delivery of each job that it gives back",
    edits: [{ file: "clients/calls/queue-paths.ts", find: '["uncounted", "true"],', replace: "" }],
    finders: [testFile("test/conformance/closing.slow.test.ts")],
  },
  {
    number: 221,
    title: "the close gives a running handler no time",
    edits: [
      {
        file: "clients/calls/databases.ts",
        find: "handling.length === 0",
        replace: "true",
      },
    ],
    finders: [testFile("test/conformance/closing.slow.test.ts")],
  },
  {
    number: 221,
    title: "a worker acknowledges a job whose handler has given up at the loss of its claim",
    edits: [
      {
        file: "clients/calls/job-run.ts",
        find: 'isLost() ? "lost" : "finished"',
        replace: '"finished"',
      },
    ],
    finders: [testFile("test/conformance/lost-jobs.slow.test.ts")],
  },
  {
    number: 222,
    title: "a worker acknowledges a job whose item has changed",
    edits: [
      {
        file: "clients/calls/transaction.ts",
        find: "if (isAlwaysDone) txn.acknowledge(",
        replace: "txn.acknowledge(",
      },
    ],
    finders: [testFile("test/conformance/silent-losses.slow.test.ts")],
  },
  {
    number: 222,
    title: "a worker acknowledges a job whose ifRevision has failed",
    edits: [
      {
        file: "clients/calls/job-conditions.ts",
        find: 'target === "exists" && !isOfItem',
        replace: 'target !== "changed" && !isOfItem',
      },
    ],
    finders: [testFile("test/conformance/lost-jobs.slow.test.ts")],
  },
  {
    number: 223,
    title: "a connection is used again after bytes beyond its response",
    edits: [
      {
        file: "clients/transport/connections/connection.ts",
        find: "used === size",
        replace: "true",
      },
    ],
    finders: [testFile("clients/transport/connections/pool.test.ts")],
  },
  {
    number: 229,
    title: "a worker renews its claim only once",
    edits: [
      {
        file: "clients/calls/claim-renewals.ts",
        find: "if (!this.#isOver) this.#renewLater();",
        replace: "",
      },
    ],
    finders: [testFile("test/conformance/queue-workers.test.ts")],
  },
  {
    number: 243,
    title: "a read returns a large integer with other digits",
    edits: [
      {
        file: "clients/encoding/rounded-numbers.ts",
        find: "const answer = parseExactly(json);",
        replace: "const answer = JSON.parse(json);",
      },
    ],
    finders: [testFile("test/conformance/json-losses.slow.test.ts")],
  },
];
