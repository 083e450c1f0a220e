/** Tests that the read which confirms an operator's rights does not cost a change of members. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GuardedGateway } from "../../server/api/access/guarded-gateway.ts";
import { EVERYBODY, Keyring } from "../../server/api/access/keyring.ts";
import { memberStatus } from "../../server/node/member-status.ts";
import { ReplicaGateway } from "../../server/node/replica-gateway.ts";
import type { MemberAnswer } from "../../server/replica/index.ts";
import { ManualClock } from "../../storage/testing/manual-clock.ts";
import {
  GuardedCluster,
  type GuardedNode,
  type OwnSettings,
} from "./divergence/guarded-cluster.ts";

class DefaultTimeout extends GuardedCluster {
  override get ownSettings(): OwnSettings {
    return { timing: { requestTimeoutMs: 5_000 } };
  }
}

/** Returns the list that gets the answer. */
function remove(id: number, through: GuardedNode): readonly MemberAnswer[] {
  const gateway = new ReplicaGateway({
    replica: through.replica,
    reader: through.machine.reader,
    clocks: through.clocks,
    status: () => memberStatus(through),
    alwaysForwards: false,
    clock: new ManualClock(),
    timeoutMs: 5_000,
  });
  const answers: MemberAnswer[] = [];
  new GuardedGateway(gateway, new Keyring(gateway), EVERYBODY).askMembers(
    { wish: { kind: "remove", id }, isDryRun: false },
    (answer) => answers.push(answer),
  );
  return answers;
}

for (const returns of [true, false]) {
  test(`a change of the members waits for a leader that ${returns ? "comes late" : "never comes"}`, () => {
    const cluster = new DefaultTimeout(1);
    cluster.run(1_000);
    const { leader } = cluster;
    const [asked = assert.fail(), other = assert.fail()] = cluster.followers;
    leader.kill();
    other.kill();
    const answers = remove(leader.id, asked);
    cluster.run(2_500);
    assert.equal(answers.length, 0);
    if (returns) other.restart();
    cluster.run(2_600);
    const told = answers.map((each) =>
      each.kind === "unconfirmed" ? each.read.reason : each.kind,
    );
    assert.deepEqual(told, [returns ? "done" : "no-leader"]);
  });
}

test("the leader of two voters removes the other one right after its end", () => {
  const cluster = new DefaultTimeout(1, 2);
  cluster.run(1_000);
  const [other = assert.fail()] = cluster.followers;
  other.kill();
  const answers = remove(other.id, cluster.leader);
  cluster.until("the operator has an answer", () => answers.length > 0);
  assert.equal(answers[0]?.kind, "done");
  assert.equal(cluster.write(1)[0]?.kind, "applied");
});
