/** Bugs in hashes, sets and sorted sets. */
import { type PlantedBug, simulation, testFile } from "./planted-bug.ts";

const MODEL = testFile("server/kv/3-execution/collections/collections.slow.test.ts");
const WHOLE = testFile("server/kv/3-execution/collections/whole-keys.slow.test.ts");
const LISTS = testFile("server/kv/3-execution/collections/lists.slow.test.ts");

export const COLLECTION_BUGS: readonly PlantedBug[] = [
  {
    number: 142,
    title: "a renamed hash loses its fields, one entry after the other",
    edits: [
      {
        file: "server/kv/3-execution/collections/whole-keys.ts",
        find: 'if (kind === "rename") this.#collections.remove(key, revision, renaming);',
        replace: 'if (kind === "rename") this.#collections.drop(key, revision, renaming);',
      },
    ],
    finders: [MODEL],
  },
  {
    number: 143,
    title: "a copied hash shares its fields with the first one",
    edits: [
      {
        file: "server/kv/3-execution/collections/whole-keys.ts",
        find: 'kind === "rename" ? head.id : this.#copyElements(head, revision)',
        replace: "head.id",
      },
    ],
    finders: [MODEL],
  },
  {
    number: 144,
    title: "a snapshot has fields that were written after it",
    edits: [
      {
        file: "server/kv/3-execution/collections/all-stores.ts",
        find: "elements: elements.hold(elements.revision),",
        replace: "elements: elements.hold(Number.MAX_SAFE_INTEGER),",
      },
    ],
    finders: [WHOLE],
  },
  {
    number: 145,
    title: "a lock of an etcd client takes the key of a hash",
    edits: [
      {
        file: "server/kv/3-execution/transaction/nested-transactions.ts",
        find: "if (head !== undefined) return isOrdered(orderOf(head, compare), compare);",
        replace: "",
      },
    ],
    finders: [WHOLE],
  },
  {
    number: 146,
    title: "a list that was cut loses its items with those that were cut off",
    edits: [
      {
        file: "server/kv/3-execution/collections/list-operations.ts",
        find: "this.#collections.newId(this.#revision)",
        replace: "this.#collections.newId(head.id.revision)",
      },
    ],
    finders: [LISTS],
  },
  {
    number: 153,
    title: "a pop that is sent again pops another item",
    edits: [
      {
        file: "server/kv/3-execution/sessions/remembered-result.ts",
        find: 'new Set(["range", "described", "elements"])',
        replace: 'new Set(["range", "described"])',
      },
    ],
    finders: [testFile("server/kv/3-execution/sessions/repeated-pop.test.ts")],
  },
  {
    number: 154,
    title: "an item is pushed onto the place of the last one, which is lost",
    edits: [
      {
        file: "server/kv/3-execution/collections/list-operations.ts",
        find: "place === undefined ? FIRST_PLACE : placeBeyond(place, isBehind)",
        replace: "place ?? FIRST_PLACE",
      },
    ],
    finders: [simulation()],
  },
  {
    number: 155,
    title: "a popped item stays in the queue, so two consumers get it",
    edits: [
      {
        file: "server/kv/3-execution/collections/collection-operations.ts",
        find: "one !== undefined && this.#remove(head, one, isOnce, at) ? one : undefined",
        replace:
          'head.kind === "list" || (one && this.#remove(head, one, isOnce, at)) ? one : undefined',
      },
    ],
    finders: [simulation()],
  },
  {
    number: 164,
    title: "a pop whose leader died is done again, so its first element is lost",
    edits: [
      {
        file: "server/api/resp/blocking/remembered-take.ts",
        find: 'else done({ kind: "applied", result: result.answer });',
        replace: 'else done({ kind: "undone" });',
      },
    ],
    finders: [testFile("server/api/resp/blocking/waiting.slow.test.ts")],
  },
];
