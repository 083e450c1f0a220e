/** Bugs between the core and the clients: in forwarding, outcomes, sessions and revisions. */
import { type PlantedBug, simulation, testFile } from "./planted-bug.ts";

export const SERVICE_BUGS: readonly PlantedBug[] = [
  {
    number: 11,
    title: "a definite error for a write that commits (redisraft 23)",
    edits: [
      {
        file: "server/replica/requests/forwarder.ts",
        find: "if (write.to === to) write.isCutOff = true;",
        replace: "if (write.to === to) this.#settle(write.id, NO_LEADER);",
      },
    ],
    finders: [simulation(), testFile("server/replica/requests/forwarder.test.ts")],
  },
  {
    number: 12,
    title: "a follower's proxy sends one command again and again (redisraft 13)",
    edits: [
      {
        file: "server/replica/requests/forwarder.ts",
        find: "if (write.to === to) write.isCutOff = true;",
        replace:
          "if (write.to !== to) return;\n" +
          "      this.#outstanding.take(write.id);\n" +
          "      this.#waiting.push(write);",
      },
    ],
    finders: [simulation(), testFile("server/replica/requests/forwarder.test.ts")],
  },
  {
    number: 54,
    title: "writes that no leader took are sent again behind later ones",
    edits: [
      {
        file: "server/replica/requests/forwarder.ts",
        find: "write.isOrdered && write.place <= this.#newestDone",
        replace: "false",
      },
      {
        file: "server/replica/requests/forwarder.ts",
        find: "if (this.#isUnsorted) this.#waiting.sort((one, other) => one.place - other.place);",
        replace: "",
      },
    ],
    finders: [testFile("test/virtual/order.slow.test.ts")],
  },
  {
    number: 51,
    title:
      "sessions expire by mistake: a new leader's wall clock enters cluster time (logcabin 54)",
    edits: [
      {
        file: "raft/cluster-time.ts",
        find: "const time = Math.max(log.lastTime, state.timeReading?.time ?? 0);",
        replace: "const time = state.config.initialTime;",
      },
    ],
    finders: [simulation("wall-clock", "kill")],
  },
  {
    number: 53,
    title: "the revision goes back after a snapshot (etcd 17780, 14571)",
    edits: [
      {
        file: "server/kv/5-machine/snapshot/state-reader.ts",
        find: "records.begin(summary.revision);",
        replace: "records.begin(0);",
      },
    ],
    finders: [simulation()],
  },
  {
    number: 55,
    title: "a long list shows what was written while it was made",
    edits: [
      {
        file: "server/kv/4-read-only/reader/revision-reader.ts",
        find: "...readerOf(() => held)",
        replace: "...readerOf(() => records)",
      },
    ],
    finders: [testFile("server/api/http/response/large-answers.slow.test.ts")],
  },
  {
    number: 56,
    title: "a large body of JSON is checked in one go, and stops the event loop",
    edits: [
      {
        file: "server/api/http/request/body.ts",
        find: "const JSON_PORTION_BYTES = 32 * 1024;",
        replace: "const JSON_PORTION_BYTES = Infinity;",
      },
    ],
    finders: [testFile("server/api/http/request/fetch-request.test.ts")],
  },
  {
    number: 87,
    title: "a DELETE is carried out before the end of its request, which may never come",
    edits: [
      {
        file: "server/api/http/routing/validator.ts",
        find: "format && readBody(format, deps, request)",
        replace: 'request.method !== "DELETE" && format && readBody(format, deps, request)',
      },
    ],
    finders: [testFile("server/api/http/hostile-input.test.ts")],
  },
  {
    number: 88,
    title: "connections at rest keep everybody else out",
    edits: [
      {
        file: "server/api/http/admission/connections.ts",
        find: "this.#longestResting(isInTheWay) ?? this.#stalled(isInTheWay)",
        replace: "this.#stalled(isInTheWay)",
      },
    ],
    finders: [testFile("server/api/http/admission/connections.test.ts")],
  },
  {
    number: 90,
    title: "each page of a list shows its own moment, and together half a transaction",
    edits: [
      {
        file: "server/api/http/keys/list-route.ts",
        find: "listing.revision === 0 ? { ...listing, revision } : listing",
        replace: "revision < 0 ? { ...listing, revision } : listing",
      },
    ],
    finders: [testFile("server/api/http/keys/past-reads.slow.test.ts")],
  },
  {
    number: 127,
    title: "clients that are never closed keep out all others behind the same address",
    edits: [
      {
        file: "server/kv/3-execution/sessions/crowding.ts",
        find: "if (left <= 0 || now < this.#looksAgainAt) return NONE;",
        replace: "if (left <= sessionsMax) return NONE;",
      },
    ],
    finders: [testFile("server/kv/3-execution/sessions/crowding.test.ts")],
  },
  {
    number: 138,
    title: "the end of a value, sent to go on with an upload, takes the place of all of it",
    edits: [
      {
        file: "server/api/http/keys/kv-routes.ts",
        find: '"Content-Range": unsupported(',
        replace: '"Other-Range": unsupported(',
      },
    ],
    finders: [testFile("server/api/http/keys/kv-routes.slow.test.ts")],
  },
  {
    number: 139,
    title: "a write on the condition of a time is done without any",
    edits: [
      {
        file: "server/api/http/keys/conditions.ts",
        find: '"If-Unmodified-Since": unsupported(',
        replace: '"If-Other-Since": unsupported(',
      },
    ],
    finders: [testFile("server/api/http/keys/conditions.test.ts")],
  },
  {
    number: 162,
    title: "a script that a lost leader has run is run again by the next one",
    reason: "the log names each forwarded script that had effects, so its origin does not guess",
  },
  {
    number: 202,
    title: "a failed start applies entries to a program's machine, and the next one repeats them",
    edits: [
      {
        file: "server/replica/loop.ts",
        find: " && this.#options.machine.isPaused !== true;",
        replace: ";",
      },
    ],
    finders: [testFile("test/virtual/paused-machine.test.ts")],
  },
];
