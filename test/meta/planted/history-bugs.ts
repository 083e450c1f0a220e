/** Bugs in how history is stored, compacted and transferred. */
import { type PlantedBug, testFile } from "./planted-bug.ts";

const COMPACTION = testFile("server/kv/5-machine/compaction.heavy.test.ts");

export const HISTORY_BUGS: readonly PlantedBug[] = [
  {
    number: 97,
    title: "each node compacts by its own settings",
    edits: [
      {
        file: "server/kv/5-machine/kv-state-machine.ts",
        find: "      records.trim(TRIMMED_PER_TICK);",
        replace:
          "    const own = this.#window.due(this.#state.clusterTime, records);\n" +
          "    if (own !== undefined) records.compact(own);\n" +
          "      records.trim(TRIMMED_PER_TICK);",
      },
    ],
    finders: [COMPACTION],
  },
  {
    number: 98,
    title: "a deletion right behind the compacted revision goes with what is before it",
    edits: [
      {
        file: "server/kv/1-store/memory/memory-store.ts",
        find: "item.revision > readable) return;",
        replace: "item.revision > readable + 1) return;",
      },
    ],
    finders: [testFile("server/kv/1-store/memory/memory-store.heavy.test.ts")],
  },
  {
    number: 99,
    title: "a snapshot has the records and not their history",
    edits: [
      {
        file: "server/kv/5-machine/kv-state-machine.ts",
        find: "...holdAll(this.#executor, revision),",
        replace: "...holdAll(this.#executor, this.revision),",
      },
    ],
    finders: [testFile("server/kv/5-machine/history.slow.test.ts")],
  },
  {
    number: 201,
    title: "a small node compacts kept history that release 0.4.0 kept",
    edits: [
      {
        file: "server/kv/5-machine/history-window.ts",
        find: "stateBytesMax / 4, FLOOR_BYTES)",
        replace: "stateBytesMax / 4, bytesMax)",
      },
    ],
    finders: [testFile("server/kv/5-machine/history-window.test.ts")],
  },
];
