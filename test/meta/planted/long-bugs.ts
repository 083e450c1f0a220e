/** Faults of large commands and of long work. */
import { type PlantedBug, simulation, testFile } from "./planted-bug.ts";

const SCENES = testFile("test/virtual/simulation/long-commands.slow.test.ts");
const GRACE = "server/replica/long-work/lease-grace.ts";

export const LONG_BUGS: readonly PlantedBug[] = [
  {
    number: 183,
    title: "a follower misses its staged command in the log, and sends it to the next leader",
    reason: "the log names the origin of each forwarded command, so no follower searches for it",
  },
  {
    number: 184,
    title: "a long command whose last part has an unknown outcome is answered as not applied",
    edits: [
      {
        file: "server/replica/requests/long-commands.ts",
        find: 'const isKnown = isLast || outcome.kind === "not-applied";',
        replace: 'const isKnown = outcome.kind !== "unknown";',
      },
    ],
    finders: [SCENES],
  },
  {
    number: 185,
    title: "a step beyond the budget is refused, and executed all the same",
    edits: [
      {
        file: "server/kv/5-machine/budgeted-commands.ts",
        find: 'if (refusal?.reason === "over-budget") break;',
        replace:
          'if (refusal?.reason === "over-budget" && this.#execute(part, author, budget)) break;',
      },
    ],
    finders: [simulation("long-commands")],
  },
  {
    number: 186,
    title: "the parts of a command that was given up stay in the state",
    edits: [
      {
        file: "server/replica/requests/long-commands.ts",
        find: "if (!this.#hasLeftovers || this.#current !== undefined) return;",
        replace: "return;",
      },
    ],
    finders: [SCENES],
  },
  {
    number: 187,
    title: "the vouch of a follower counts as its answer to a heartbeat",
    edits: [
      {
        file: "raft/busy.ts",
        find: "peerOf(role, id)?.excuse(time.awakeMs);",
        replace: `{
    const peer = peerOf(role, id);
    peer?.excuse(time.awakeMs);
    if (peer !== undefined) peer.ackedRound = role.reads.newestRound;
    confirmReads(state, role);
  }`,
      },
      { file: "raft/busy.ts", find: "{ peerOf }", replace: "{ peerOf, confirmReads }" },
    ],
    finders: [SCENES],
  },
  {
    number: 188,
    title: "a lease ends although its renewal waits behind long work",
    edits: [
      {
        file: GRACE,
        find: "return Number.isFinite(this.#behindSince) ? this.#behindSince : undefined;",
        replace: "return undefined;",
      },
    ],
    finders: [SCENES],
  },
  {
    number: 192,
    title: "cluster time makes up for its wait, so deadlines of that time end early",
    reason: "cluster time does not wait for long work",
  },
  {
    number: 193,
    title: "the effects of a long script get a later time than the script saw",
    edits: [
      {
        file: "server/replica/requests/long-commands.ts",
        find: "this.#deps.propose(part, waiter, longWork.beganAt);",
        replace: "this.#deps.propose(part, waiter, longWork.beganAt + 1e9);",
      },
    ],
    finders: [testFile("test/virtual/limits/long-work-expiry.heavy.test.ts")],
  },
];
