/** Faults of scripts whose writes are postponed. */
import { type PlantedBug, simulation, testFile } from "./planted-bug.ts";

export const SCRIPT_BUGS: readonly PlantedBug[] = [
  {
    number: 197,
    title: "a script reads a key without the writes that were postponed",
    edits: [
      {
        file: "server/kv/4-read-only/draft/draft.ts",
        find: "postponed.execute(key);\n    const step = ",
        replace: "postponed.lastOf(key);\n    const step = ",
      },
    ],
    finders: [simulation()],
  },
  {
    number: 198,
    title: "a long script merges pushes to different ends of a list",
    edits: [
      {
        file: "server/kv/4-read-only/draft/merged-step.ts",
        find: " && next.end === first.end",
        replace: "",
      },
    ],
    finders: [simulation("long-commands")],
  },
  {
    number: 199,
    title: "the postponed writes of a long script do not count against the budget",
    edits: [
      {
        file: "server/kv/4-read-only/draft/long-draft.ts",
        find: "if (!hasRoom) this.postponed.executeAll();",
        replace: "",
      },
    ],
    finders: [testFile("test/virtual/limits/long-scripts.slow.test.ts")],
  },
];
