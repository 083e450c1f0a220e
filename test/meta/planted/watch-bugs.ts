/** Bugs in which watches lose events, repeat them or go back in time, as etcd's did. */
import { type PlantedBug, testFile } from "./planted-bug.ts";

export const WATCH_BUGS: readonly PlantedBug[] = [
  {
    number: 52,
    title: "a compaction moves a slow watcher on, over what it never heard (etcd 15271, 20221)",
    edits: [
      {
        file: "server/api/watch/watcher.ts",
        find: "if (isTooOld || isForeign) return this.#tellLoss(reader, nowMs);",
        replace: "if (isTooOld) this.#revision = reader.compactedRevision;",
      },
    ],
    finders: [testFile("server/api/watch/hub.slow.test.ts")],
  },
  {
    number: 52,
    title: "a watch that goes on leaves out the first change (etcd 17247, 18089)",
    edits: [
      {
        file: "server/api/watch/watcher.ts",
        find: "place: new Bookmark(this.#revision),",
        replace: "place: new Bookmark(this.#revision + 1),",
      },
    ],
    finders: [testFile("server/api/watch/model.slow.test.ts")],
  },
  {
    number: 52,
    title: "a watch that goes on hears the last change again (etcd 17529, 19179)",
    edits: [
      {
        file: "server/api/watch/feed.ts",
        find: "const first = this.#tail.findIndex((message) => message.revision > revision);",
        replace: "const first = this.#tail.findIndex((message) => message.revision >= revision);",
      },
    ],
    finders: [testFile("server/api/watch/model.slow.test.ts")],
  },
  {
    number: 52,
    title: "an event has half of a transaction",
    edits: [
      {
        file: "server/api/watch/history.ts",
        find: "if (!isWithin && current !== undefined) visitor.endRevision(current);",
        replace:
          "if (current !== undefined && (!isWithin || isFull)) visitor.endRevision(current);",
      },
    ],
    finders: [testFile("server/api/watch/hub.slow.test.ts")],
  },
  {
    number: 150,
    title: "a watch goes on over a snapshot, with the changes that were held of the state before",
    edits: [
      {
        file: "server/kv/5-machine/kv-state-machine.ts",
        find: "this.#holders.releaseChanges();",
        replace: "",
      },
    ],
    finders: [testFile("server/api/watch/hub.slow.test.ts")],
  },
];
