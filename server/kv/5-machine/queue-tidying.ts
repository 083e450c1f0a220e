/**
 * Finds the queues for which a leader proposes `tidy`: those with an unfinished index or
 * cancellation, or with outdated records. A full quota may refuse every other write.
 */
import { passingRangeOf } from "../1-store/bytes/byte-range.ts";
import type { ByteString } from "../1-store/records/record.ts";
import { encodeOperation } from "../2-commands/command/wide-command.ts";
import type { Collections } from "../3-execution/collections/collections.ts";
import { viewOfQueue } from "../3-execution/queues/limited-view.ts";

/** The limit on the work in one tick of a leader. */
const PER_TICK = { heads: 200, queues: 20, commands: 2 } as const;

export function tidyingCommands(collections: Collections, time: number): readonly Uint8Array[] {
  if (!collections.hasExactQueues) return [];
  const { queues, heads } = collections;
  queues.search(heads, PER_TICK.heads);
  const keys: ByteString[] = [];
  for (const key of queues.limited) if (keys.push(key) === PER_TICK.queues) break;
  const now = { time: Math.floor(time), wallMs: 0 };
  const commands: Uint8Array[] = [];
  for (const key of keys) {
    const head = collections.headOf(passingRangeOf(key));
    if (head?.stream?.hasLanes !== true) queues.limited.delete(key);
    else if (viewOfQueue(collections, head, now).isUntidy) {
      // The queue stays in front until it is tidy.
      const command = encodeOperation({ kind: "change-queue", key, change: { does: "tidy" } }, {});
      if (commands.push(command) === PER_TICK.commands) break;
    } else {
      queues.limited.delete(key);
      queues.limited.add(key);
    }
  }
  return commands;
}
