/** What the tests of long work have in common. */

import assert from "node:assert/strict";
import { encodeRun, type KvResult } from "../../../server/kv/index.ts";
import type { WriteOutcome } from "../../../server/replica/outcome.ts";
import type { GuardedCluster, GuardedNode } from "../divergence/guarded-cluster.ts";

export const MANY = 3_500;
export const PUSH_MANY = ["RPUSH", "list", ...Array<string>(MANY).fill("x")];
export const LONG_SCRIPT = ["EVAL", "for i = 1, 1500 do redis.call('INCR', 'n') end return 1", "0"];

export function submit(node: GuardedNode, command: Uint8Array): readonly WriteOutcome[] {
  const outcomes: WriteOutcome[] = [];
  node.clock.deliver(() =>
    node.replica.submit({ command, forward: true }, (one) => outcomes.push(one)),
  );
  return outcomes;
}

export function resultOf(
  cluster: GuardedCluster,
  node: GuardedNode,
  command: Uint8Array,
): KvResult {
  const outcomes = submit(node, command);
  cluster.until("the command is answered", () => outcomes.length > 0);
  const [outcome] = outcomes;
  assert(outcome?.kind === "applied", JSON.stringify(outcome));
  return outcome.result;
}

export function pushOf(values: readonly string[]): Uint8Array {
  const operation = {
    kind: "push",
    key: "large",
    end: "last",
    values,
    onlyExisting: false,
  } as const;
  return encodeRun([{ kind: "operation", operation }], {});
}
