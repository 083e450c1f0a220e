/** Faults of large commands and of long work. */
import { type PlantedBug, simulation, testFile } from "./planted-bug.ts";

const SCENES = testFile("test/virtual/simulation/long-commands.test.ts");

export const LONG_BUGS: readonly PlantedBug[] = [
  {
    number: 183,
    title: "a follower misses its staged command in the log, and sends it to the next leader",
    edits: [
      {
        file: "server/replica/requests/passed-entries.ts",
        find: "if (ended !== undefined) logged.add(fingerprintOf(ended, entry.term));",
        replace: "",
      },
    ],
    finders: [SCENES],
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
        file: "server/kv/budget/budgeted-commands.ts",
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
    title: "the announcement of a follower counts as its answer to a heartbeat",
    edits: [
      {
        file: "raft/busy.ts",
        find: "peerOf(role, id)?.excuse({ nowMs, awakeMs: time.awakeMs });",
        replace: `{
    const peer = peerOf(role, id);
    peer?.excuse({ nowMs, awakeMs: time.awakeMs });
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
    title: "cluster time runs during the long work of a leader, and leases end",
    edits: [{ file: "server/replica/long-work.ts", find: "node.stopTime(fromMs);", replace: "" }],
    finders: [SCENES],
  },
];
