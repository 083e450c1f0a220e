/**
 * The actions of commands for collections: each is one operation of the log, or one that only
 * reads, and its reply depends on the result alone.
 */

import type {
  ByteString,
  CollectionKind,
  CollectionOperation,
  ElementOf,
  ElementPick,
  ListOperation,
  OperationResult,
  Refused,
} from "../../../kv/index.ts";
import { type Action, type Bytes, type Elements, TOO_MUCH_TO_READ, type Write } from "../action.ts";
import { inParts } from "../parts.ts";
import type { Reply } from "../reply.ts";
import type { Rest } from "../steps.ts";

export type Element = ElementOf<ByteString>;
export type Changed = Extract<OperationResult, { kind: "changed" }>;
export type Picked = ElementPick<Bytes>;

type Refusals = Readonly<Partial<Record<Refused["reason"], (reply: Reply) => void>>>;
type Writing = CollectionOperation<Bytes> | ListOperation<Bytes>;

export const ALL = { by: "rank", first: 0, last: -1, reverse: false } as const;

export function named(names: readonly ByteString[]): Picked {
  return { by: "name", names };
}

interface Asked {
  readonly of: CollectionKind;
  readonly key: ByteString;
  readonly pick: Picked;
  readonly shows?: "all" | "names" | "count";
}

/** Reads elements. A reply that would lack some of them is an error. */
export function ask(
  { of, key, pick, shows = "all" }: Asked,
  answer: (found: Elements, reply: Reply) => Rest,
): Action {
  return {
    kind: "ask",
    operations: [{ kind: "elements", of, key, pick, shows }],
    answer: ([found], reply) => {
      if (found?.kind === "elements" && !found.isMore) return answer(found, reply);
      return reply.error(TOO_MUCH_TO_READ);
    },
  };
}

/** Writes elements. `answer` gets the result that belongs to the operation. */
export function change(
  operation: Extract<Writing, { kind: "insert-item" | "push" | "set-elements" | "set-item" }>,
  answer: (done: Changed, reply: Reply) => void,
): Action {
  return {
    kind: "write",
    step: { kind: "operation", operation },
    answer: (result, reply) => {
      if (result.kind === "changed") answer(result, reply);
      else reply.error(TOO_MUCH_TO_READ);
    },
  };
}

type Setting = Extract<Writing, { kind: "set-elements" }>;

/** Sets elements, whether they exist or not. */
export function setAll(
  of: Setting["of"],
  key: Setting["key"],
  elements: Setting["elements"],
  answer: (done: Changed, reply: Reply) => void,
): Action {
  return change({ kind: "set-elements", of, key, elements, when: "always", than: "any" }, answer);
}

/** Whether it can remove more than it names, and does not show what it removes. */
function isEndless(operation: Writing): boolean {
  if (operation.kind === "remove-items") return operation.count === 0;
  return operation.kind === "take" && operation.shows === "count" && operation.pick.by !== "name";
}

/** Changes elements, and shows them. */
export function takeOrAdd(
  operation: Exclude<Writing, { kind: "insert-item" | "push" | "set-elements" | "set-item" }>,
  answer: (done: Elements, reply: Reply) => void,
  refusals: Refusals = {},
): Write {
  const isInParts = isEndless(operation);
  const write: Write = {
    kind: "write",
    step: stepOf(operation.kind === "take" ? { isWhole: !isInParts, ...operation } : operation),
    refusals,
    answer: (result, reply) => {
      if (result.kind === "elements") answer(result, reply);
      else reply.error(TOO_MUCH_TO_READ);
    },
  };
  if (!isInParts) return write;
  return inParts({ ...write, stopsRun: true }, (removed) => stepOf(restOf(operation, removed)));
}

function stepOf(operation: Writing): Write["step"] {
  return { kind: "operation", operation };
}

/** The parts remove from the lowest rank on, so the ranks that count across that gap change. */
function restOf(operation: Writing, removed: number): Writing {
  if (operation.kind !== "take" || operation.pick.by !== "rank") return operation;
  const { first, last } = operation.pick;
  const ranks = {
    first: first < 0 ? first + removed : first,
    last: last < 0 ? last : last - removed,
  };
  return { ...operation, pick: { ...operation.pick, ...ranks } };
}

export function answerLength({ length }: Elements, reply: Reply): void {
  reply.integer(length);
}

export function answerCount({ count }: Elements, reply: Reply): void {
  reply.integer(count);
}

/** What exists of the picked elements, in a result without further pages. */
export function presentIn({ items }: Elements): readonly Element[] {
  return items.filter((item) => item !== undefined);
}
