/** The read of one value, for `kv.get` and for counters. */
import { errorBodySchema, recordSchema } from "../contract.ts";
import { READ } from "../encoding/arguments.ts";
import { decode, decodeEntry } from "../encoding/decode.ts";
import { type Key, keyPath, withQuery } from "../encoding/key.ts";
import { readParameters } from "../encoding/request-options.ts";
import type { Entry } from "../entry.ts";
import type { ReadOptions } from "../options.ts";
import type { ClusterCaller, Read } from "../transport/caller.ts";

export async function getEntry(
  caller: ClusterCaller,
  key: Key,
  options: ReadOptions,
  onAbsent?: Read["onAbsent"],
): Promise<Entry | undefined> {
  const wanted = READ.check(options, "get");
  const path = withQuery(keyPath(key), readParameters(wanted));
  const answer = await caller.read({ name: "get", path, onAbsent }, wanted);
  return answer && decodeEntry(decode(recordSchema, answer.body));
}

/** Whether a NOT_FOUND is that of a key with a queue or a type of Redis. */
export function hasCollection(body: unknown): boolean {
  return errorBodySchema.accepts(body) && body.error.collection === true;
}
