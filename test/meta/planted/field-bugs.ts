/** Bugs in the deadlines of fields, and in the removal of due keys. */
import { type PlantedBug, simulation } from "./planted-bug.ts";

export const FIELD_BUGS: readonly PlantedBug[] = [
  {
    number: 233,
    title: "a node that loads a snapshot gets the fields of a hash without their deadlines",
    edits: [
      {
        file: "server/kv/5-machine/snapshot/state-reader.ts",
        find: "this.#store.load(key, value, numbers);",
        replace: `const isOfElement = this.#section === SECTION_ELEMENTS && key.to - key.from > 11;
          if (!isOfElement || key.bytes[key.from + 11] !== 5) this.#store.load(key, value, numbers);`,
      },
      // The check of the hash would refuse that state before the simulator sees it.
      {
        file: "server/kv/5-machine/snapshot/state-reader.ts",
        find: "this.#checkHash(summary);",
        replace: "",
      },
    ],
    finders: [simulation()],
  },
  {
    number: 234,
    title: "the fields of a loaded snapshot are missing from the index of deadlines",
    edits: [
      {
        file: "server/kv/1-store/memory/memory-store.ts",
        find: "this.#keys.add(key, item, true);\n    this.#count(item, 1);",
        replace: `this.#keys.add(key, item, true);
          this.#count(item, 1);
          const isOfFields = item.valueLength === this.#ends?.wantedLength;
          if (isOfFields && numbers.expiresAt === 0) this.#ends?.remove(item);`,
      },
    ],
    finders: [simulation()],
  },
  {
    number: 235,
    title: "a field expires up to 100 ms early, with an earlier one of its hash",
    edits: [
      {
        file: "server/kv/3-execution/collections/field-deadlines.ts",
        find: "collections.elements.scan(dueBy(head, now)",
        replace: "collections.elements.scan(dueBy(head, now + 100)",
      },
    ],
    finders: [simulation()],
  },
  {
    number: 236,
    title: "HSETEX with KEEPTTL removes the deadline",
    edits: [
      {
        file: "server/api/resp/fields/arguments.ts",
        find: 'untimed: "KEEPTTL", expiry: { kind: "keep" }',
        replace: 'untimed: "KEEPTTL", expiry: { kind: "none" }',
      },
    ],
    finders: [simulation()],
  },
  {
    number: 237,
    title: "a write revives a due key",
    edits: [
      {
        file: "server/kv/5-machine/due-removals.ts",
        find: "return this.beforePart(command, isLong);",
        replace: "return undefined;",
      },
    ],
    finders: [simulation()],
  },
];
