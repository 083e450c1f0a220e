/** Bugs in the groups and limits of queues. */
import { type PlantedBug, simulation } from "./planted-bug.ts";

const OPEN_LANES = "server/kv/3-execution/lanes/open-lanes.ts";

export const LANE_BUGS: readonly PlantedBug[] = [
  {
    number: 246,
    title: "an empty group is removed at once, which resets its rate",
    edits: [
      {
        file: OPEN_LANES,
        find: "if (view.endOfStart(gate, gate.firstStart) > now) break;",
        replace:
          "if (view.endOfStart(gate, gate.firstStart) > now && " +
          "(gate.name === undefined || jobsIn(gate) > 0)) break;",
      },
    ],
    finders: [simulation()],
  },
  {
    number: 247,
    title: "a claim that has expired keeps its slot in its group",
    edits: [
      {
        file: "server/kv/3-execution/lanes/lane-view.ts",
        find: "nthLatest(ofClaims, ofKept, slots) + pausedMs;",
        replace: "Infinity;",
      },
    ],
    finders: [simulation()],
  },
  {
    number: 248,
    title: "a group that gets a job loses its place in the round",
    edits: [
      {
        file: OPEN_LANES,
        find: "if (time !== before) this.#setTurn(lane, time);",
        replace: "this.#setTurn(lane, time);",
      },
    ],
    finders: [simulation()],
  },
];
