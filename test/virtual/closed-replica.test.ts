/**
 * A replica also ends while the ports of its node stay open, for example when a member of an
 * earlier cluster calls the node back. Whoever asks before the next one serves must not wait
 * forever.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodePut } from "../../server/kv/index.ts";
import { GuardedCluster } from "./divergence/guarded-cluster.ts";

test("a replica that has ended answers every request at once", () => {
  const cluster = new GuardedCluster(1);
  const [node] = cluster.followers;
  assert(node !== undefined);
  const { replica } = node;
  let isClosed = false;
  replica.close(0, () => {
    isClosed = true;
  });
  cluster.until("the replica has ended", () => isClosed);
  const reasons: unknown[] = [];
  const note = (outcome: object): void => {
    reasons.push("reason" in outcome ? outcome.reason : outcome);
  };
  for (const consistency of ["linearizable", "stale", "past"] as const) {
    replica.read({ consistency, minRevision: 0, forward: true }, note);
  }
  replica.submit(
    { command: encodePut({ key: "a", value: "1", type: "text" }), forward: true },
    note,
  );
  replica.askMembers({ wish: { kind: "look" }, isDryRun: false }, note);
  assert.deepEqual(reasons, Array(5).fill("stopping"));
});
