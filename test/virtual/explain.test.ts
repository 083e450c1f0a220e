import assert from "node:assert/strict";
import { test } from "node:test";
import { writeTiming } from "../../server/api/http/response/server-timing.ts";
import { encodePut } from "../../server/kv/index.ts";
import type { Milestones } from "../../server/replica/outcome.ts";
import { GuardedCluster } from "./divergence/guarded-cluster.ts";

test("a write says how far it came when, in order, and only on the leader", () => {
  const cluster = new GuardedCluster(1);
  const { leader } = cluster;
  const [follower] = cluster.followers;
  assert(follower !== undefined);
  const here: Milestones = { takenMs: -1 };
  const there: Milestones = { takenMs: -1 };
  const command = encodePut({ key: "k", value: Buffer.alloc(1), type: "text" });
  const kinds: string[] = [];
  // The writes to explain are among others.
  leader.replica.submit({ command, forward: true }, ({ kind }) => kinds.push(kind));
  leader.replica.submit({ command, forward: true, milestones: here }, ({ kind }) =>
    kinds.push(kind),
  );
  follower.replica.submit({ command, forward: true, milestones: there }, ({ kind }) =>
    kinds.push(kind),
  );
  cluster.until("all are answered", () => kinds.length === 3);
  assert.deepEqual(new Set(kinds), new Set(["applied"]));

  const { takenMs, proposedMs = -1, durableMs = -1, committedMs = -1, endedMs = -1 } = here;
  const moments = [0, takenMs, proposedMs, durableMs, committedMs, endedMs];
  assert.deepEqual(
    moments,
    moments.toSorted((a, b) => a - b),
  );
  assert.ok(endedMs > takenMs);
  const parts = writeTiming(here).matchAll(/(\w+);dur=([\d.]+)/gu);
  const durations = new Map([...parts].map(([, name, ms]) => [name, Number(ms)]));
  assert.deepEqual([...durations.keys()], ["queue", "fsync", "quorum", "apply"]);
  const total = [...durations.values()].reduce((sum, ms) => sum + ms, 0);
  assert.ok(Math.abs(total - (endedMs - takenMs)) < 0.01, "they are all there was");

  assert.deepEqual(new Set(Object.keys(there)), new Set(["takenMs", "endedMs"]));
  assert.match(writeTiming(there), /^leader;dur=\d+\.\d{3}$/u);
  assert.equal(leader.replica.backlog.writes, 0);
});
