/**
 * What is removed before a command from feature level 13 on, implemented a second time: every due
 * key and field that the command touches. Simulated clients let fewer expire than would defer one.
 */
import type { DueScope } from "../../../../server/kv/2-commands/command/due-scope.ts";
import type {
  Keys,
  NestedTransaction,
} from "../../../../server/kv/2-commands/command/nested-transaction.ts";
import type { Operation, Run } from "../../../../server/kv/2-commands/command/operation.ts";
import { targetOf } from "../../../../server/kv/2-commands/command/queue-operation.ts";
import type { Intent } from "../workload/operation.ts";
import type { PlainCollections } from "./collections.ts";
import { isBehind, type Versions } from "./versions.ts";

export type Scopes = readonly DueScope<string>[];

/** Uses one revision. Returns the number of keys and fields, in which a whole hash counts once. */
export function removeDue(
  versions: Versions,
  collections: PlainCollections,
  scopes: Scopes,
  time: number,
): number {
  const revision = versions.revision + 1;
  let count = 0;
  for (const scope of scopes) {
    for (const key of keysIn(versions, collections, scope, time)) {
      if ((versions.find(key)?.expiresAt || Infinity) <= time) {
        versions.remove(key, revision, "expired");
        count += 1;
      } else count += collections.removeDue(key, (name) => hasField(scope, name), time, revision);
    }
  }
  return count;
}

function keysIn(
  versions: Versions,
  collections: PlainCollections,
  scope: DueScope<string>,
  time: number,
): readonly string[] {
  if (scope.kind !== "range") return [scope.key];
  const due = [...versions.dueKeys(time), ...collections.dueKeys(time)];
  return due.filter((key) => key >= scope.start && !isBehind(key, scope));
}

function hasField(scope: DueScope<string>, name: string): boolean {
  if (scope.kind === "fields") return scope.names.includes(name);
  return scope.kind === "range" ? scope.withFields : scope.kind === "whole";
}

/** A run has the scopes of each part apart. */
export function scopesOf(intent: Intent): Scopes {
  switch (intent.kind) {
    case "put":
    case "delete":
      return ofKeys(intent);
    case "operation":
    case "transaction":
      return scopesOfPart(intent, false);
    case "nested":
      return ofNested(intent.transaction);
    default:
      return [];
  }
}

/** The effects of scripts lose only the keys that they name. */
export function scopesOfPart(part: Run<string>[number], isEffects: boolean): Scopes {
  if (isEffects) {
    return scopesOfPart(part, false).flatMap((one) => (one.kind === "range" ? [] : ofKeys(one)));
  }
  if (part.kind === "operation") return ofOperation(part.operation);
  if (part.kind === "block") {
    const ofSteps = part.steps.flatMap((step) => scopesOfPart(step, false));
    return [...part.compares.flatMap(ofKeys), ...ofSteps];
  }
  const { compares, whenMet, otherwise } = part.transaction;
  return [...compares.flatMap(ofKeys), ...[...whenMet, ...otherwise].flatMap(ofOperation)];
}

function ofNested({ compares, whenMet, otherwise }: NestedTransaction<string>): Scopes {
  const ofBranches = [...whenMet, ...otherwise].flatMap((one) => {
    if (one.kind === "transaction") return ofNested(one.transaction);
    if (one.kind === "put") return ofKeys(one);
    return one.kind === "read" && one.revision !== 0 ? [] : ofKeys(one.keys);
  });
  return [...compares.flatMap(({ keys }) => ofKeys(keys)), ...ofBranches];
}

function ofOperation(operation: Operation<string>): Scopes {
  if (!("key" in operation)) return ofKeys(operation);
  const { key } = operation;
  if ("sources" in operation)
    return [key, ...operation.sources].flatMap((one) => ofKeys({ key: one }));
  if ("labelKey" in operation)
    return [key, operation.labelKey].flatMap((one) => ofKeys({ key: one }));
  const names = fieldsOf(operation);
  const own: DueScope<string> =
    names === "all" ? { kind: "whole", key } : { kind: "fields", key, names };
  const ofQueue = operation.kind === "change-queue" ? targetOf(operation.change) : undefined;
  const to = "to" in operation ? operation.to : ofQueue;
  return to === undefined ? [own] : [own, ...ofKeys({ key: to })];
}

function fieldsOf(operation: Operation<string>): readonly string[] | "all" {
  if ("replaces" in operation && operation.replaces === true) return [];
  switch (operation.kind) {
    case "set-elements":
      return operation.elements.map(({ name }) => name);
    case "set-fields":
      return operation.fields.map(({ name }) => name);
    case "add-to-element":
      return [operation.name];
    case "expire-fields":
      return operation.names;
    case "elements":
    case "take": {
      const { of, pick } = operation;
      if (of !== "hash") return [];
      return pick.by === "name" && pick.names.length > 0 ? pick.names : "all";
    }
    case "copy":
      return "all";
    default:
      return [];
  }
}

function ofKeys(keys: Keys<string>): Scopes {
  if ("key" in keys) return [{ kind: "key", key: keys.key }];
  return [{ kind: "range", start: keys.start, end: keys.end, withFields: false }];
}
