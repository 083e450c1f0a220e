import assert from "node:assert/strict";
import { test } from "node:test";
import type { Member } from "../../../raft/index.ts";
import type { Reported } from "./member-reports.ts";
import { connectedNodes, type LoopbackNode, memberAt } from "./testing/loopback.ts";

function ask({ transport }: LoopbackNode, member: Member): Promise<Reported> {
  return new Promise((resolve) => {
    transport.reports.ask([member], (_id, reported) => resolve(reported));
  });
}

test("members tell one another how they are, and who is gone is silent with a reason", async () => {
  const nodes = await connectedNodes(2);
  const [first, second] = nodes;
  assert.ok(first !== undefined && second !== undefined);
  try {
    second.report = '{"role":"leader"}';
    const { member } = second;
    for (const times of [1, 2]) {
      const reported = await ask(first, member);
      assert.ok(reported.kind === "report", String(times));
      assert.equal(reported.text, second.report);
      assert.ok(reported.roundTripMs >= 0);
    }
    first.transport.reports.close();
    assert.equal((await ask(first, member)).kind, "report");

    const askClients = () =>
      new Promise<Reported>((resolve) => first.transport.reports.askClients(member, resolve));
    second.report = "ä".repeat(100_000);
    const clients = await askClients();
    assert.equal(clients.kind === "report" && clients.text, second.report);

    // Unknown callers get no report.
    second.membership = () => "unknown";
    assert.deepEqual(await askClients(), { kind: "silent", reason: "403 UNKNOWN_MEMBER" });
    assert.deepEqual(await ask(first, member), { kind: "silent", reason: "403 UNKNOWN_MEMBER" });
    second.membership = () => "member";
    await second.close();
    assert.equal((await ask(first, member)).kind, "silent");
    const invalid = { ...memberAt(3, 1), peerAddress: "nowhere" };
    assert.deepEqual(await ask(first, invalid), {
      kind: "silent",
      reason: "its address is invalid",
    });
  } finally {
    await Promise.all(nodes.map((node) => node.close()));
  }
});
