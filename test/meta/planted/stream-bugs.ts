/** Bugs in streams. */
import { type PlantedBug, simulation, testFile } from "./planted-bug.ts";

const STREAMS = testFile("server/api/resp/streams/streams.slow.test.ts");
/** The store beside the specification of the simulator, without a cluster. */
const SPECIFIED = testFile("test/virtual/simulation/collections.slow.test.ts");

export const STREAM_BUGS: readonly PlantedBug[] = [
  {
    number: 151,
    title: "nobody can claim the entries of a consumer that has gone",
    edits: [
      {
        file: "server/kv/3-execution/streams/group-operations.ts",
        find: "if (!isForgotten && items.length > 0)",
        replace: "if (isForgotten && items.length > 0)",
      },
    ],
    finders: [STREAMS],
  },
  {
    number: 152,
    title: "entries of the same millisecond replace each other",
    edits: [
      {
        file: "server/kv/3-execution/formats/stream-id.ts",
        find: "return id > last ? id : idBehind(last);",
        replace: "return id;",
      },
    ],
    finders: [STREAMS],
  },
  {
    number: 156,
    title: "a snapshot that is restored has no entries that wait for an acknowledgement",
    edits: [
      {
        file: "server/kv/5-machine/snapshot/state-reader.ts",
        find: "this.#store.load(key, value, numbers);",
        replace:
          "const isWork = this.#section === SECTION_ELEMENTS && key.bytes[key.from + 11] === 4;\n" +
          "    if (isWork && (key.bytes[key.from + 16] ?? 0) > 2) return;\n" +
          "    this.#store.load(key, value, numbers);",
      },
      {
        file: "server/kv/5-machine/snapshot/state-reader.ts",
        find: "if (found === value) return;",
        replace: 'if (found !== "") return;',
      },
    ],
    finders: [simulation()],
  },
  {
    number: 157,
    title: "a new leader's clock makes entries idle, so a second consumer gets them",
    edits: [
      {
        file: "server/kv/3-execution/streams/stream-operations.ts",
        find: "new GroupOperations(stream, this.#allowance, now,",
        replace: "new GroupOperations(stream, this.#allowance, { ...now, time: now.wallMs },",
      },
    ],
    finders: [simulation()],
  },
  {
    number: 158,
    title: "a stream that was emptied gives an id a second time",
    edits: [
      {
        file: "server/kv/3-execution/streams/open-stream.ts",
        find: "const id = nextId(wanted, last, wallMs);",
        replace: "const id = nextId(wanted, this.length > 0 ? last : ZERO_ID, wallMs);",
      },
      {
        file: "server/kv/3-execution/streams/stream-refusals.ts",
        find: "const last = head?.stream?.last ?? ZERO_ID;",
        replace: "const last = (head?.length && head.stream?.last) || ZERO_ID;",
      },
    ],
    finders: [SPECIFIED, simulation()],
  },
  {
    number: 159,
    title: "an acknowledged entry comes back when its consumer begins again",
    edits: [
      {
        file: "server/kv/3-execution/streams/open-group.ts",
        find: "this.#stream.remove(ownedKey(this.#stream.id, this.state.number, owner, entry), true);",
        replace: "",
      },
    ],
    finders: [SPECIFIED, simulation()],
  },
  {
    number: 195,
    title: "a late acknowledgement deletes a job that another worker holds",
    edits: [
      {
        file: "server/kv/3-execution/queues/queue-execution.ts",
        find: "queue.group.receiptOf(id) === revision",
        replace: "(queue.group.receiptOf(id) ?? 0) >= revision",
      },
    ],
    finders: [SPECIFIED],
  },
  {
    number: 204,
    title: "a repeated claim takes other jobs, and those of its first attempt stay hidden",
    edits: [
      {
        file: "server/kv/3-execution/sessions/recall.ts",
        find: "result.items.length === 0) return undefined;",
        replace: "result.items.length >= 0) return undefined;",
      },
    ],
    finders: [testFile("test/conformance/repeated-claims.slow.test.ts")],
  },
];
