/** Bugs in Redis connections, with pipelines and WATCH. */
import { type PlantedBug, simulation, testFile } from "./planted-bug.ts";

export const REDIS_BUGS: readonly PlantedBug[] = [
  {
    number: 112,
    title: "a GET behind a SET on the same connection is answered from what the node has so far",
    edits: [
      {
        file: "server/api/resp/execution/runs.ts",
        find: ").read(request, (outcome)",
        replace: ').read({ ...request, consistency: "stale" }, (outcome)',
      },
    ],
    finders: [simulation()],
  },
  {
    number: 113,
    title: "EXEC does not notice the first change after WATCH",
    edits: [
      {
        file: "server/api/resp/connection/transaction.ts",
        find: "watchedKeys.see(seen, reader.revision);",
        replace: "watchedKeys.see(seen, reader.revision + 1);",
      },
    ],
    finders: [simulation()],
  },
  {
    number: 114,
    title: "a WATCH that was refused lets the next EXEC do what it likes",
    edits: [
      {
        file: "server/api/resp/connection/transaction.ts",
        find: "watched.set(key, UNSEEN);",
        replace: "",
      },
      {
        file: "server/api/resp/connection/watched-keys.ts",
        find: "revisions.get(key) === UNSEEN)",
        replace: "!revisions.has(key))",
      },
    ],
    finders: [
      simulation("partition", "kill-all", "stop"),
      testFile("server/api/resp/connection/connection.slow.test.ts"),
    ],
  },
  {
    number: 131,
    title: "a client whose SELECT was refused goes on in the database of somebody else",
    edits: [
      {
        file: "server/api/resp/connection/chosen-database.ts",
        find: "this.#isRefused ||= words[1] !== String(this.number);",
        replace: "this.#isRefused = false;",
      },
    ],
    finders: [testFile("server/api/resp/connection/connection.slow.test.ts")],
  },
  {
    number: 163,
    title: "an element whose client has gone is lost if a quota was filled meanwhile",
    edits: [
      {
        file: "server/api/resp/blocking/giving-back.ts",
        find: "if (hasNoRoom(outcome)) {",
        replace: "if (hasNoRoom(outcome) && timesLeft < 0) {",
      },
    ],
    finders: [testFile("server/api/resp/blocking/waiting.slow.test.ts")],
  },
  {
    number: 210,
    title:
      "a blocked connection with much input is not read, so a client that has gone takes a job",
    edits: [
      {
        file: "server/api/resp/connection/connection.ts",
        find: "this.#input.endWait = endWait;",
        replace: "void endWait;",
      },
    ],
    finders: [testFile("server/api/resp/blocking/waiting.slow.test.ts")],
  },
  {
    number: 211,
    title: "the revision of a watched key moves over a change of that key",
    edits: [
      {
        file: "server/api/resp/connection/watched-keys.ts",
        find: "for (const { key, revision } of changes) this.#changed(key, revision);",
        replace: "for (const { key } of changes) this.#changed(key, 0);",
      },
    ],
    finders: [testFile("server/api/resp/connection/watched-keys.slow.test.ts")],
  },
  {
    number: 212,
    title: "a node that is not ready executes the old commands of a client that has left it",
    edits: [
      {
        file: "server/api/resp/sentinel/sentinel-service.ts",
        find: "(choice.mayBeLeft || this.#waking.hasJustWoken())",
        replace: "this.#waking.hasJustWoken()",
      },
    ],
    finders: [testFile("server/api/resp/connection/departure.slow.test.ts")],
  },
  {
    number: 245,
    title: "a pipeline gets LOADING behind an applied write, so redis-py repeats that write",
    edits: [
      {
        file: "server/api/resp/connection/pipeline.ts",
        find: "this.#hasWritten ||= this.#isWriting;",
        replace: "",
      },
    ],
    finders: [testFile("server/api/resp/connection/pipeline.slow.test.ts")],
  },
];
