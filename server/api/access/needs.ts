/**
 * Determines which rights a command needs. A command that returns a record needs the right to read
 * it, which includes a write with a condition, since its refusal shows the record.
 */
import { unreachable } from "../../../raft/index.ts";
import {
  byteStringOf,
  type Compare,
  type Coordination,
  type decodeCommand,
  type Keys,
  type NestedTransaction,
  type Operation,
  type Run,
  rightsOf,
  type Step,
  type Transaction,
} from "../../kv/index.ts";
import type { Guard } from "../gateway.ts";
import { isBackupNote } from "./backup-notes.ts";
import type { Need, Right } from "./principal.ts";

type Command = ReturnType<typeof decodeCommand>;
type Text<Part> = (part: Part) => string;
/** Returns whether to continue. */
type Visit = (need: Need) => boolean;

/** Returns the first need that `isMet` denies, or undefined. */
export function unmetNeed(command: Command, isMet: Visit): Need | undefined {
  switch (command.kind) {
    case "put":
    case "delete":
      return ofOperation(command, byteStringOf, isMet);
    case "operation":
      return ofOperation(command.operation, byteStringOf, isMet);
    case "transaction":
      return ofTransaction(command.transaction, byteStringOf, isMet);
    case "run":
      return ofRun(command.run, byteStringOf, isMet);
    case "coordination":
      return ofCoordination(command.request, isMet);
    case "lease":
      return first(["some-writes"], isMet);
    case "nested":
      return ofNested(command.transaction, byteStringOf, isMet);
    case "compact-before":
      return first([{ right: "compact", start: "", end: undefined }], isMet);
    case "system":
      return first([isBackupNote(command.write) ? "backup" : "admin"], isMet);
    case "compact":
    case "drop-values":
    case "evict":
    case "part":
      return first(["admin"], isMet);
    case "expire":
    case "open-session":
    case "close-session":
    case "settle":
    case "malformed":
      return undefined;
    default:
      return unreachable(command);
  }
}

/** For a transaction that only reads, and is not a command. Returns which right is missing. */
export function missingForTransaction(guard: Guard, transaction: Transaction): string | undefined {
  const unmet = ofTransaction(transaction, byteStringOf, (need) => !guard.missing(need));
  return unmet === undefined ? undefined : guard.missing(unmet);
}

/** As above, for a transaction that may contain others. */
export function missingForNested(guard: Guard, transaction: NestedTransaction): string | undefined {
  const unmet = ofNested(transaction, byteStringOf, (need) => !guard.missing(need));
  return unmet === undefined ? undefined : guard.missing(unmet);
}

/** Returns the first keys for which a transaction needs this right. New jobs count as writes. */
export function keysOfTransaction(
  transaction: Transaction,
  right: Right,
  most: number,
): readonly Keys<string>[] {
  const found: Keys<string>[] = [];
  ofTransaction(transaction, byteStringOf, (need) => {
    if (typeof need !== "object") return true;
    if ((need.right === "add" ? "write" : need.right) === right) found.push(need);
    return found.length < most;
  });
  return found;
}

/** Returns the keys and ranges that a step may change. */
export function writtenBy<Part>(step: Step<Part>, text: Text<Part>): readonly Keys<string>[] {
  const found: Keys<string>[] = [];
  ofStep(step, text, (need) => {
    if (typeof need === "object" && need.right === "write") found.push(need);
    return true;
  });
  return found;
}

function first(needs: readonly Need[], isMet: Visit): Need | undefined {
  return needs.find((need) => !isMet(need));
}

function ofCoordination(request: Coordination, isMet: Visit): Need | undefined {
  return first(
    [
      request.kind.startsWith("lease") || !("name" in request)
        ? "some-writes"
        : { right: "lock", key: request.name },
    ],
    isMet,
  );
}

function ofRun<Part>(run: Run<Part>, text: Text<Part>, isMet: Visit): Need | undefined {
  for (const step of run) {
    const need =
      step.kind === "block"
        ? (ofCompares(step.compares, text, isMet) ?? ofSteps(step.steps, text, isMet))
        : ofStep(step, text, isMet);
    if (need !== undefined) return need;
  }
  return undefined;
}

function ofSteps<Part>(steps: readonly Step<Part>[], text: Text<Part>, isMet: Visit) {
  for (const step of steps) {
    const need = ofStep(step, text, isMet);
    if (need !== undefined) return need;
  }
  return undefined;
}

export function ofStep<Part>(step: Step<Part>, text: Text<Part>, isMet: Visit): Need | undefined {
  return step.kind === "operation"
    ? ofOperation(step.operation, text, isMet)
    : ofTransaction(step.transaction, text, isMet);
}

function ofTransaction<Part>(
  { compares, whenMet, otherwise }: Transaction<Part>,
  text: Text<Part>,
  isMet: Visit,
): Need | undefined {
  const compared = ofCompares(compares, text, isMet);
  if (compared !== undefined) return compared;
  for (const operations of [whenMet, otherwise]) {
    for (const operation of operations) {
      const need = ofOperation(operation, text, isMet);
      if (need !== undefined) return need;
    }
  }
  return undefined;
}

function ofCompares<Part>(compares: readonly Compare<Part>[], text: Text<Part>, isMet: Visit) {
  for (const compare of compares) {
    const need: Need =
      compare.kind === "unchanged-since"
        ? rangeNeed("read", compare, text)
        : { right: "read", key: text(compare.key) };
    if (!isMet(need)) return need;
  }
  return undefined;
}

/** Conditions say something about the records that they compare. */
function ofNested<Part>(
  { compares, whenMet, otherwise }: NestedTransaction<Part>,
  text: Text<Part>,
  isMet: Visit,
): Need | undefined {
  const compared = first(
    compares.map(({ keys }) => needOf("read", keys, text)),
    isMet,
  );
  if (compared !== undefined) return compared;
  for (const operation of [...whenMet, ...otherwise]) {
    if (operation.kind === "transaction") {
      const need = ofNested(operation.transaction, text, isMet);
      if (need !== undefined) return need;
      continue;
    }
    const keys = operation.kind === "put" ? { key: operation.key } : operation.keys;
    const isRead = operation.kind === "read";
    const needs = isRead || operation.wantPrevious ? [needOf("read", keys, text)] : [];
    const need = first(isRead ? needs : [needOf("write", keys, text), ...needs], isMet);
    if (need !== undefined) return need;
  }
  return undefined;
}

function ofOperation<Part>(operation: Operation<Part>, text: Text<Part>, isMet: Visit) {
  const needs = rightsOf(operation).map(({ right, keys }) => needOf(right, keys, text));
  return first(needs, isMet);
}

function needOf<Part>(right: Right, keys: Keys<Part>, text: Text<Part>): Need {
  return "key" in keys ? { right, key: text(keys.key) } : rangeNeed(right, keys, text);
}

function rangeNeed<Part>(
  right: Right,
  { start, end }: { readonly start: Part; readonly end: Part | undefined },
  text: Text<Part>,
): Need {
  return { right, start: text(start), end: end === undefined ? undefined : text(end) };
}
