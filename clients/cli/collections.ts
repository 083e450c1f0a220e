/**
 * Says what Redis clients have stored that the other commands cannot show: hashes, lists, sets and
 * streams. Nobody should take such a key for a free one.
 */

import { afterKey, type Key } from "../encoding/key.ts";
import { KvClientError } from "../errors.ts";
import type { Range } from "../options.ts";
import { type Context, say } from "./context.ts";

export const A_COLLECTION = "a hash, a list, a set or a stream of Redis clients";

/** Whether the key has one now, or had one at a revision. */
export async function hasCollection(
  context: Context,
  key: Key,
  revision?: number,
): Promise<boolean> {
  return (await counted(context, { start: key, end: afterKey(key) }, revision)) > 0;
}

/** Lists and counts would otherwise look complete. */
export async function tellOfCollections(
  context: Context,
  prefix: Key | undefined,
  revision?: number,
): Promise<void> {
  if (context.isJson) return;
  const count = await counted(context, { prefix }, revision);
  if (count === 0) return;
  const keys = count === 1 ? "1 more key has" : `${count} more keys have`;
  await say(context.io, `${keys} ${A_COLLECTION}: see redis-cli --scan`);
}

/** The command has done its work already, so a failure here is none. */
async function counted(
  { client, signal }: Context,
  range: Range,
  revision: number | undefined,
): Promise<number> {
  try {
    return await client.admin.countCollections({ ...range, revision, signal });
  } catch (error) {
    if (error instanceof KvClientError) return 0;
    throw error;
  }
}
