/** An example of each kind of operation, for the tests that loop over all rows. */
import type { Operation, OperationOf } from "../../../2-commands/command/operation.ts";
import { idAt } from "../../formats/stream-id.ts";

export const key = "key";
export const to = "target";
const value = "v";
const range = { start: "a", end: "b", limit: 1 };
const write = { key, condition: { kind: "none" }, wantPrevious: false } as const;
const expiry = { kind: "none" } as const;
const hash = { key, of: "hash" } as const;
const names = { shows: "all", pick: { by: "name", names: ["a", "b", "c"] } } as const;
const always = { when: "always", than: "any" } as const;
const element = { name: "a", value, score: 0 };
const field = { name: "a", value, expiry };
const id = idAt(1);

/** Where an operation has a list, the list has three items. */
const EXAMPLES: { readonly [Kind in Operation["kind"]]: Omit<OperationOf<Kind, string>, "kind"> } =
  {
    put: { ...write, value, type: "text", expiry },
    delete: write,
    "delete-range": range,
    get: { key },
    range,
    add: { key, by: 1n },
    append: { key, value },
    "add-decimal": { key, by: "1" },
    "set-range": { key, offset: 0, value },
    "set-expiry": { key, expiry, when: "always" },
    copy: { key, to, isReplacing: true },
    rename: { key, to, isReplacing: true },
    "set-bit": { key, offset: 0, bit: 1 },
    "combine-bits": { key, how: "or", sources: ["a", "b", "c"] },
    "rate-limit": { key, labelKey: to, limit: 1, cost: 1, windowMs: 1 },
    elements: { ...hash, ...names },
    rank: { ...hash, name: "a", reverse: false },
    describe: { key },
    "set-elements": { ...hash, ...always, elements: [element, element, element] },
    "add-to-element": { ...hash, ...always, name: "a", by: { kind: "integer", amount: 1n } },
    take: { ...hash, ...names },
    "set-fields": { key, when: "always", replaces: false, fields: [field, field, field] },
    "expire-fields": { key, expiry, when: "always", names: ["a", "b", "c"] },
    push: { key, end: "last", onlyExisting: false, values: [value, value, value] },
    "move-item": { key, from: "first", to, end: "last" },
    "set-item": { key, rank: 0, value },
    "insert-item": { key, isBefore: true, pivot: value, value },
    "remove-items": { key, count: 1, value },
    trim: { key, first: 0, last: 0 },
    "change-stream": { key, change: { does: "delete", ids: [id, id, id] } },
    "read-stream": { key, part: { part: "state" } },
    "change-queue": { key, change: { does: "move", to, limit: 1 } },
    "add-job": { key, value, delayMs: 0, atMs: 0 },
    "acknowledge-job": { key, receipt: { id, revision: 1 } },
  };

export const OPERATIONS = Object.entries(EXAMPLES).map(
  ([kind, fields]) => ({ kind, ...fields }) as Operation<string>,
);
