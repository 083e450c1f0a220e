/**
 * The replies if a command was not executed, or its outcome is unknown. Client libraries react to
 * the first word: words after which they retry by themselves are only used if nothing was done.
 * `ERR` is only for final refusals, since phpredis throws no exception for it.
 */

import { budgetText, type Refused, violationText } from "../../../kv/index.ts";
import {
  isOverload,
  OVERLOAD_ADVICE,
  type Overload,
  type ReadRefusal,
} from "../../../replica/outcome.ts";
import type { Gateway } from "../../gateway.ts";

const DOWN = "CLUSTERDOWN no leader can be reached; nothing was done";

const REFUSALS: Readonly<Record<Exclude<ReadRefusal, Overload>, string>> = {
  "no-leader": DOWN,
  "not-leader": DOWN,
  "leader-silent": "TRYAGAIN two leaders failed while they had this script; nothing was done",
  overloaded: "TRYAGAIN overloaded; nothing was done",
  "disk-full": "MISCONF the disk is full; nothing was done",
  unsaved: "MISCONF the disk engine cannot save its checkpoints; nothing was done",
  stopping: "TRYAGAIN this node is stopping; nothing was done",
  starting: "LOADING this node is starting",
  repairing: "LOADING this node is repairing its log",
  disputed: "CLUSTERDOWN the states of the nodes differ; nothing was done",
  fenced: "CLUSTERDOWN the state of this node differs from the others'; nothing was done",
  "too-large": "ERR the command is too large; nothing was done",
  "over-quota": "OOM command not allowed when the store has reached its limit (--state-bytes-max)",
  survivor: "READONLY this node only shows the data on its disk",
  "no-token": "NOAUTH Authentication required.",
  forbidden: "NOPERM this token does not allow this; nothing was done",
  upgrading: "TRYAGAIN not all nodes run a version that supports this; nothing was done",
  timeout: DOWN,
  beyond: DOWN,
  behind: DOWN,
  expiring: "TRYAGAIN expired keys of this command are not removed yet; nothing was done",
  unremoved:
    "MISCONF the disk has no room to remove an expired key of this command; nothing was done",
};

export function refusalText(reason: ReadRefusal): string {
  if (isOverload(reason))
    return `TRYAGAIN overloaded: ${OVERLOAD_ADVICE[reason]}; nothing was done`;
  return REFUSALS[reason];
}

/** A read also times out at a node that has a leader. */
export function readRefusalText(reason: ReadRefusal, node: Pick<Gateway, "status">): string {
  if (reason !== "timeout") return refusalText(reason);
  const { leaderId, isLagging } = node.status();
  if (leaderId === 0) return DOWN;
  const cause =
    isLagging === true ? "lags behind the others" : "has a leader, but could not read in time";
  return `CLUSTERDOWN this node ${cause}: check its disk, CPU and network; nothing was done`;
}

/** No client library repeats a command after this reply. */
export const UNKNOWN =
  "UNCERTAIN outcome unknown: the command may have been applied, or may still be";

export const WRONG_TYPE = "WRONGTYPE Operation against a key holding the wrong kind of value";

export const TOO_LONG = "ERR string exceeds maximum allowed size (proto-max-bulk-len)";

const FAILURES: Readonly<Record<Refused["reason"], string>> = {
  "not-a-number": "ERR value is not an integer or out of range",
  overflow: "ERR increment or decrement would overflow",
  "too-large": TOO_LONG,
  "too-many-keys":
    "ERR the command has too many keys or elements (the limits are in docs/limits.md); " +
    "nothing was done",
  "over-budget": "ERR the command exceeds the budget; nothing was done",
  "lock-lost": "ERR the lock is lost",
  "claim-lost": "ERR the claim is lost",
  "no-such-lease": "ERR no such lease",
  "lease-exists": "ERR the lease exists",
  "lease-full": "ERR the lease is full",
  "no-room":
    "ERR the maximum number is reached: a stream has at most 1,000 groups of 20,000 consumers " +
    "(XGROUP DELCONSUMER removes an unused one), and LINSERT needs room between two elements",
  "no-such-key": "ERR no such key",
  "wrong-type": WRONG_TYPE,
  "has-collection": WRONG_TYPE,
  "meets-collection": WRONG_TYPE,
  "has-json": WRONG_TYPE,
  "ends-order": WRONG_TYPE,
  "orders-json": WRONG_TYPE,
  "has-lanes":
    "ERR the key is a queue with job groups, limits or a pause, which this command would bypass; " +
    "claim its jobs with the client or over HTTP",
  "not-comparable": "ERR value is not a valid float",
  numerals: "ERR value is not a valid float",
  "other-window": WRONG_TYPE,
  "not-a-window": WRONG_TYPE,
  "range-cut": "ERR the reply is too large",
  "unique-violation": "ERR a unique index has this value; nothing was done",
  "not-indexable": "ERR an index covers this key; nothing was done",
  "no-such-group": "NOGROUP No such consumer group",
  "out-of-range": "ERR index out of range",
  compacted: "ERR that revision is no longer kept",
  "future-revision": "ERR that revision does not exist yet",
  "no-token": "NOAUTH Authentication required.",
  "over-quota": "OOM command not allowed: a quota is reached",
};

export function failureText({ reason, excess, violation }: Refused): string {
  if (violation !== undefined) return `ERR ${violationText(violation)}; nothing was done`;
  return excess === undefined ? FAILURES[reason] : `ERR ${budgetText(excess)}`;
}
