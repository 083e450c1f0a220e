import assert from "node:assert/strict";
import { test } from "node:test";
import { encodePut } from "../../server/kv/index.ts";
import type { ReadOutcome } from "../../server/replica/outcome.ts";
import { GuardedCluster } from "./divergence/guarded-cluster.ts";

test("whoever is cut off still reads the past that it has, and nothing newer", () => {
  const cluster = new GuardedCluster(1);
  const { leader } = cluster;
  for (let write = 0; write < 3; write += 1) {
    const command = encodePut({ key: "a", value: Buffer.from(String(write)), type: "text" });
    leader.replica.submit({ command, forward: true }, () => {});
  }
  cluster.run(1_000);
  cluster.network.conduct = () => ({ isLost: true, delayMs: 0 });
  cluster.run(5_000);
  for (const { replica, machine } of cluster.nodes) {
    const outcomes: ReadOutcome[] = [];
    const read = { consistency: "past", forward: true } as const;
    replica.read({ ...read, minRevision: machine.revision }, (outcome) => outcomes.push(outcome));
    assert.deepEqual(outcomes, [{ kind: "granted", used: "past" }], "at once");
    replica.read({ ...read, minRevision: machine.revision + 1 }, (outcome) =>
      outcomes.push(outcome),
    );
    cluster.run(10_000);
    assert.equal(outcomes[1]?.kind, "refused");
  }
});
