/** Bugs in the counting of outages under `clock=wall`. */
import { type PlantedBug, simulation, testFile } from "./planted-bug.ts";

const TESTS = testFile("test/virtual/locks/wall-clock.slow.test.ts");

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
        find: "highestMs - offsetMs <= PRECISION_MS || this.#store(highestMs, nowMs)",
        replace: "highestMs !== offsetMs || this.#store(highestMs, nowMs)",
      },
    ],
    finders: [TESTS],
  },
  {
    number: 215,
    title: "an outage without agreeing clocks counts later",
    edits: [
      {
        file: "server/replica/wall-clock/outage-count.ts",
        find: " && this.#store(Number.POSITIVE_INFINITY, nowMs)",
        replace: "",
      },
    ],
    finders: [TESTS],
  },
  {
    number: 216,
    title: "followers read while the leader removes expired keys",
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
    title: "a new leader serves before it knows the setting",
    edits: [
      {
        file: "server/replica/wall-clock/outage-count.ts",
        find: " || mayTurnOn(deps, appliedIndex)",
        replace: "",
      },
    ],
    finders: [TESTS],
  },
];
