/** Downloads the bytes of a backup, without interpreting them. */

import { API_PREFIX } from "../contract.ts";
import { integerOf } from "../encoding/any-value.ts";
import { withQuery } from "../encoding/key.ts";
import { ConnectionError, UnexpectedResponseError } from "../errors.ts";
import type { BackupOptions, CallOptions } from "../options.ts";
import type { ClusterCaller } from "../transport/caller.ts";
import { readWithin } from "../transport/read-within.ts";

/** Rejects if the connection is lost, because another node cannot continue the backup. */
export async function* downloadBackup(
  caller: ClusterCaller,
  { consistency, timeoutMs, timeout, signal }: BackupOptions,
): AsyncGenerator<Uint8Array, void, undefined> {
  const path = withQuery(`${API_PREFIX}/backup`, [["consistency", consistency]]);
  const reader = await caller.open("backup", path, {}, { timeoutMs, timeout, signal });
  try {
    for (;;) {
      const bytes = await readWithin(reader, caller.clock);
      if (bytes === undefined) return;
      if (bytes === "broken") {
        throw new ConnectionError("the connection was lost before the backup was complete", {
          outcome: "not_applied",
        });
      }
      yield bytes;
    }
  } finally {
    await reader.cancel().catch(() => undefined);
  }
}

/**
 * Downloads entries of the log, to be stored unchanged. Returns nothing if there are no newer ones.
 */
export async function downloadJournal(
  caller: ClusterCaller,
  after: number,
  options: CallOptions,
): Promise<Uint8Array> {
  const path = withQuery(`${API_PREFIX}/journal`, [["after", integerOf("the index", after)]]);
  const answer = await caller.readNode({ name: "journal", path, expects: "bytes" }, options);
  if (answer?.body instanceof Uint8Array) return answer.body;
  throw new UnexpectedResponseError("the answer has no body", { outcome: "not_applied" });
}
