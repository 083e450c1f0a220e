/** Bugs that only strike calls which share a request. */
import { type PlantedBug, simulation } from "./planted-bug.ts";

export const BATCH_BUGS: readonly PlantedBug[] = [
  {
    number: 250,
    title: "a retried batch is applied twice, since its calls lose their session",
    edits: [
      {
        file: "server/api/http/batch/calls.ts",
        find: "own?.[name]",
        replace: '(name === "session" ? undefined : own?.[name])',
      },
    ],
    finders: [simulation("kill", "partition", "drop")],
  },
  {
    number: 251,
    title: "a call gets the result of a neighbour that has ended before it",
    edits: [
      {
        file: "clients/transport/batch.ts",
        find: "members[call]",
        replace: "members.find(({ isSettled }) => !isSettled)",
      },
    ],
    finders: [simulation()],
  },
];
