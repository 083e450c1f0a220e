/**
 * The rights that operations need. An operation whose answer says something about a record or its
 * elements needs the right to read it.
 */
import type { Keys } from "../../2-commands/command/nested-transaction.ts";

export interface Access<Text> {
  readonly right: "read" | "write" | "add";
  readonly keys: Keys<Text>;
}

interface Keyed<Text> {
  readonly key: Text;
}

export function readsKey<Text>({ key }: Keyed<Text>): readonly Access<Text>[] {
  return [{ right: "read", keys: { key } }];
}

export function writesKey<Text>({ key }: Keyed<Text>): readonly Access<Text>[] {
  return [{ right: "write", keys: { key } }];
}

export function writesAndReadsKey<Text>(operation: Keyed<Text>): readonly Access<Text>[] {
  return [...writesKey(operation), ...readsKey(operation)];
}

export function copiesKey<Text>(
  operation: Keyed<Text> & { readonly to: Text },
): readonly Access<Text>[] {
  const target = { key: operation.to };
  return [...readsKey(operation), ...readsKey(target), ...writesKey(target)];
}

export function movesKey<Text>(
  operation: Keyed<Text> & { readonly to: Text },
): readonly Access<Text>[] {
  return [...copiesKey(operation), ...writesKey(operation)];
}
