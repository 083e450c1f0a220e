/** Bugs in the counting of outages. */
import { type PlantedBug, simulation, testFile } from "./planted-bug.ts";

const TESTS = testFile("test/virtual/locks/wall-clock.slow.test.ts");
const DATES = testFile("test/virtual/locks/dates.slow.test.ts");

export const CLOCK_BUGS: readonly PlantedBug[] = [
  {
    number: 213,
    title: "a leader trusts its own wall clock",
    edits: [
      {
        file: "server/replica/wall-clock/clock-poll.ts",
        find: "majorityOf(voters.length)",
        replace: "1",
      },
    ],
    finders: [simulation("counted-outages")],
  },
  {
    number: 214,
    title: "a jump makes up for what an earlier one has left out",
    edits: [
      {
        file: "server/replica/wall-clock/outage-count.ts",
        find: " && highestMs - storedMs <= NOISE_MS",
        replace: "",
      },
    ],
    finders: [TESTS],
  },
  {
    number: 215,
    title: "clocks that disagree count an outage by the one that is ahead",
    edits: [
      {
        file: "server/replica/wall-clock/clock-poll.ts",
        find: "earliestMs: nowMs + earliestMs,",
        replace: "earliestMs: nowMs + (isAgreed ? earliestMs : latestMs),",
      },
    ],
    finders: [DATES],
  },
  {
    number: 216,
    title: "followers read before the leader has counted an outage",
    edits: [
      {
        file: "server/replica/wall-clock/wall-time.ts",
        find: 'envelope.message.kind !== "read-index" || !this.holdsRequests()',
        replace: "envelope.from > 0",
      },
    ],
    finders: [TESTS],
  },
  {
    number: 217,
    title: "a new leader serves before it has applied the feature level",
    edits: [
      {
        file: "server/replica/wall-clock/wall-time.ts",
        find: "?.isHolding ?? this.#mayCountSoon",
        replace: "?.isHolding === true",
      },
    ],
    finders: [TESTS],
  },
  {
    number: 239,
    title: "an outage ends a lease",
    edits: [
      {
        file: "server/kv/3-execution/transaction/executor.ts",
        find: "this.system.addPause(ms, this.revision);",
        replace: "",
      },
    ],
    finders: [simulation("lost-majority")],
  },
  {
    number: 240,
    title: "a key outlives an outage",
    edits: [
      {
        file: "server/replica/wall-clock/outage-count.ts",
        find: "if (this.isMeasuring && behindMs > 0) this.#jump(behindMs, nowMs);",
        replace: "",
      },
    ],
    finders: [simulation("lost-majority")],
  },
  {
    number: 249,
    title: "the look-up for a pause makes an old entry count more work than its release did",
    edits: [
      {
        file: "server/kv/3-execution/streams/stream-reads.ts",
        find: 'if (stored + lagOf("delayed", 0, state) > until) return undefined;',
        replace: "",
      },
    ],
    finders: [testFile("server/kv/4-read-only/dry-run/meter.slow.test.ts")],
  },
];
