/** Executes an eviction. The leader's list of victims is not trusted: each key is checked again. */
import type { Victim } from "../../2-commands/command/eviction.ts";
import type { KeyStores } from "../collections/collections.ts";
import type { Usage } from "./usage.ts";

/** Removes the unchanged victims that may be evicted, as one revision. Returns how many. */
export function evictFrom(
  { records, collections, usage }: KeyStores & { readonly usage: Usage },
  victims: readonly Victim[],
  wallMs: number,
): number {
  const revision = records.revision + 1;
  const removal = { cause: "evicted", time: wallMs, principal: 0 } as const;
  let count = 0;
  for (const { key, revision: chosenAt } of victims) {
    const value = records.find(key);
    const record = value ?? collections.find(key);
    const role = value === undefined ? "head" : "value";
    if (record?.revision !== chosenAt || !usage.mayEvict(key, record, role)) continue;
    if (role === "value") records.remove(key, revision, removal);
    else collections.drop(key, revision, removal);
    count += 1;
  }
  if (count > 0) records.advance(revision);
  return count;
}
