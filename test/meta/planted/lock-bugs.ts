/** Bugs that make locks unsafe. */
import { type PlantedBug, simulation, testFile } from "./planted-bug.ts";

const OUTAGES = testFile("test/virtual/locks/outages.slow.test.ts");

export const LOCK_BUGS: readonly PlantedBug[] = [
  {
    number: 91,
    title: "a holder that was stopped for too long writes after the next one",
    edits: [
      {
        file: "server/kv/3-execution/transaction/executor.ts",
        find: "!this.#coordinator.isHeld(command.lock)",
        replace: "command.lock.token < 0",
      },
    ],
    finders: [testFile("test/virtual/locks/locks.slow.test.ts")],
  },
  {
    number: 92,
    title: "who asks for a lock again goes to the end of the line",
    edits: [
      {
        file: "server/kv/3-execution/coordination/coordinator.ts",
        find: "place: known ?? revision",
        replace: "place: revision",
      },
    ],
    finders: [testFile("server/kv/3-execution/coordination/coordinator.slow.test.ts")],
  },
  {
    number: 93,
    title: "a client believes in its lock from when it heard of it, not from when it asked",
    edits: [
      {
        file: "clients/calls/held.ts",
        find: "let renewedMs = sentMs;",
        replace: "let renewedMs = clock.now();",
      },
    ],
    finders: [testFile("test/virtual/locks/holding.slow.test.ts")],
  },
  {
    number: 130,
    title: "a timer that fires a moment early is the last to look whether a lock is lost",
    edits: [
      {
        file: "clients/calls/held.ts",
        find: "clock.now(), () => this.#awaitLoss());",
        replace: "clock.now(), () => this.#look());",
      },
    ],
    finders: [testFile("test/virtual/locks/holding.slow.test.ts")],
  },
  {
    number: 128,
    title: "leases end because of the time in which nobody led",
    edits: [
      {
        file: "raft/cluster-time.ts",
        find: "state.timeReading?.time ?? 0",
        replace: "clusterTime(state)",
      },
    ],
    finders: [testFile("raft/thesis-reads.test.ts")],
  },
  {
    number: 165,
    title: "a lease ends during an outage that is longer than any election",
    edits: [
      {
        file: "raft/cluster-time.ts",
        find: "state.timeReading?.time ?? 0",
        replace: "state.timeReading?.time ?? 0, clusterTime(state) - 5_000",
      },
    ],
    finders: [OUTAGES],
  },
  {
    number: 166,
    title: "a node that missed the leader turns back every expiry",
    edits: [
      {
        file: "server/replica/health/leader-duties.ts",
        find: " || isBehind(deadline, leastMs)",
        replace: "",
      },
    ],
    finders: [OUTAGES],
  },
  {
    number: 167,
    title: "a lease ends while the whole cluster is suspended",
    edits: [{ file: "raft/node.ts", find: "skipPause(state, now);", replace: "" }],
    finders: [OUTAGES],
  },
  {
    number: 168,
    title: "a lease ends while hanging disks let no renewal commit",
    edits: [
      {
        file: "raft/cluster-time.ts",
        find: "waitedMs >= stallMsMax(state)",
        replace: "false",
      },
    ],
    finders: [OUTAGES],
  },
  {
    number: 169,
    title: "a program that has cleared its environment runs on after its lock is lost",
    edits: [
      {
        file: "server/node/program/family.ts",
        find: "this.#known.get(pid) === startedAt || ",
        replace: "",
      },
    ],
    finders: [testFile("test/real/e2e/lost-lock.e2e.test.ts")],
  },
  {
    number: 227,
    title: "the cluster time never stops in an outage",
    edits: [
      {
        file: "raft/cluster-time.ts",
        find: 'if (role.kind === "leader" && role.isTimeStopped) return reading.time;',
        replace: "",
      },
    ],
    finders: [simulation("lost-majority")],
  },
  {
    number: 231,
    title: "the cluster time runs while an idle leader's disk is full",
    edits: [
      {
        file: "server/replica/inbox.ts",
        find: "this.#parts.leaderDuties.holdTime(this.#tickedAtMs);",
        replace: "",
      },
    ],
    finders: [simulation("lost-majority")],
  },
];
