/** After its own timeout, redis-py repeats a pipeline, also the writes that came before a read. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LINEARIZABLE, type ReadOutcome } from "../../../server/replica/outcome.ts";
import { BusyCluster, TIMEOUT_MS } from "./busy-cluster.ts";

const REDIS_PY_TIMEOUT_MS = 5_000;

test("A follower whose disk hangs refuses a read before a client with the same timeout leaves", () => {
  const cluster = new BusyCluster();
  const { follower, scheduler } = cluster;
  follower.drive.hungUntilMs = scheduler.nowMs + 60_000;
  cluster.putAll(1);
  const fromMs = scheduler.nowMs;
  const outcomes: ReadOutcome[] = [];
  follower.clock.deliver(() => follower.replica.read(LINEARIZABLE, (one) => outcomes.push(one)));
  cluster.until("the read has ended", () => outcomes.length > 0);
  const tookMs = scheduler.nowMs - fromMs;
  assert.deepEqual(outcomes, [{ kind: "refused", reason: "timeout", leader: undefined }]);
  assert.ok(tookMs > 0.8 * TIMEOUT_MS && tookMs < REDIS_PY_TIMEOUT_MS - 250, `${tookMs}`);
});
