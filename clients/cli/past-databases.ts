/** A revision counts for all databases, but `diff` and `undo` cover only database 0. */
import { LIMITS } from "../contract.ts";
import type { Key } from "../encoding/key.ts";
import { CompactedError, RefusedError } from "../errors.ts";
import type { KvClient } from "../kv-client.ts";
import type { Context } from "./context.ts";

/**
 * Returns the other databases for which `hasChanged` holds. It is asked only about those in which
 * the prefix may have changed since `revision`, and which the token may read.
 */
export async function othersChanged(
  { client, signal }: Context,
  { prefix, revision }: { readonly prefix: Key; readonly revision: number },
  hasChanged: (other: KvClient) => Promise<boolean>,
): Promise<readonly number[]> {
  const mayHaveChanged = async (other: KvClient): Promise<boolean> => {
    try {
      return !(await other.txn().ifUnchanged({ prefix }, revision).commit({ signal })).succeeded;
    } catch (error) {
      if (error instanceof RefusedError && error.code === "FORBIDDEN") return false;
      if (error instanceof CompactedError) return true;
      if (error instanceof RefusedError && error.code === "TOO_MANY_KEYS") return true;
      throw error;
    }
  };
  const changed: number[] = [];
  for (let db = 1; db < LIMITS.databases; db += 1) {
    const other = client.database(db);
    if ((await mayHaveChanged(other)) && (await hasChanged(other))) changed.push(db);
  }
  return changed;
}

export function databasesText(databases: readonly number[]): string {
  return `${databases.length === 1 ? "database" : "databases"} ${databases.join(", ")}`;
}
