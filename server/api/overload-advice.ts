/** For each cause of an overload: what happened, and what helps. All protocols say the same. */
import type { Overload } from "../replica/outcome.ts";

export const OVERLOAD_ADVICE: Readonly<Record<Overload, string>> = {
  "forwarding-full": "this node has too many writes on their way to the leader; send fewer at once",
  "link-full": "the connection to the leader is full; send fewer writes at once",
  "leader-change-full": "too many writes wait for a change of the leader; try again shortly",
  "log-full": "too many writes wait for a majority; send fewer at once, or run raft-kv doctor",
  "long-queue-full": "too many large commands wait for their turn; send fewer at once",
  "long-queue-slow":
    "the command waited too long behind large commands; send fewer or smaller ones",
  "calls-slow": "the command waited too long behind scripts or earlier writes; send fewer at once",
  "evictions-slow": "the write waited too long for evictions; write less into the cache",
  contended: "other changes of the same settings or tokens came first; make one at a time",
};
