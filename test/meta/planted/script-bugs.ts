/** Faults of scripts whose writes are postponed. */
import { type PlantedBug, simulation } from "./planted-bug.ts";

export const SCRIPT_BUGS: readonly PlantedBug[] = [
  {
    number: 197,
    title: "a script reads a key without the writes that were postponed",
    edits: [
      {
        file: "server/kv/4-views/draft/draft.ts",
        find: "postponed.execute(key);\n    return this.execute(",
        replace: "postponed.lastOf(key);\n    return this.execute(",
      },
    ],
    finders: [simulation()],
  },
];
