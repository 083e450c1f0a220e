/** How the process of a node ends that is no member any more. */
import type { NodeContext } from "./mode.ts";

export function endAsRemoved({ log, removed, discovery }: NodeContext): void {
  // Its supervisor would start it again and again. It stays, and says at /readyz what has happened.
  if (discovery !== undefined) return;
  log.warn(
    { event: "removed" },
    "this node was removed from its cluster and ends. You can delete its --data. To bring it back, " +
      "add it again (raft-kv member add) and start it with an empty --data. Do not use the old command of a " +
      "first member: it would bootstrap another cluster.",
  );
  removed();
}
