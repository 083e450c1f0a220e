/** The usual answers to what an operation touches (`touched` in row.ts). */
import type { ElementPick } from "../../2-commands/command/collection-operation.ts";
import type { DueScope } from "../../2-commands/command/due-scope.ts";
import type { Range } from "../../2-commands/command/operation.ts";

type Scopes<Text> = readonly DueScope<Text>[];

export function touchesKey<Text>({ key }: { readonly key: Text }): Scopes<Text> {
  return [{ kind: "key", key }];
}

export function touchesBoth<Text>({ key, to }: Readonly<Record<"key" | "to", Text>>): Scopes<Text> {
  return [...touchesKey({ key }), ...touchesKey({ key: to })];
}

export function touchesRange<Text>({ start, end }: Range<Text>): Scopes<Text> {
  return [{ kind: "range", start, end, withFields: false }];
}

export function touchesFields<Text>(key: Text, names: readonly Text[]): Scopes<Text> {
  return [{ kind: "fields", key, names }];
}

/** Only the fields of a hash expire, so another kind of collection has only its key to lose. */
export function touchesPicked<Text>(operation: {
  readonly key: Text;
  readonly of: string;
  readonly pick: ElementPick<Text>;
}): Scopes<Text> {
  const { key, of, pick } = operation;
  if (of !== "hash") return touchesKey(operation);
  // A pick without names asks only for the length.
  const isNamed = pick.by === "name" && pick.names.length > 0;
  return isNamed ? touchesFields(key, pick.names) : [{ kind: "whole", key }];
}

export function touchesWritten<Text>(
  operation: { readonly key: Text; readonly replaces?: boolean | undefined },
  written: readonly { readonly name: Text }[],
): Scopes<Text> {
  if (operation.replaces === true) return touchesKey(operation);
  const names = written.map(({ name }) => name);
  return touchesFields(operation.key, names);
}
