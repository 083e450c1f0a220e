import assert from "node:assert/strict";
import { test } from "node:test";
import type { Member } from "../../../raft/index.ts";
import { Service } from "./service.ts";

function member(id: number, peerAddress: string, clientAddress: string): Member {
  return { id, incarnation: 7, role: "voter", peerAddress, clientAddress };
}

test("clients are sent to where a member listens now, not where it did at the first start", () => {
  const logged = [member(1, "a:9001", "a:8001"), member(2, "b:9001", "b:8001")];
  // Another machine has replaced member 2 since these settings were written.
  const settings = [member(1, "a:9001", "a:8011"), member(2, "c:9001", "c:8001")];
  const node = { leaderId: 1, configuration: { members: logged } };
  const service = new Service(node, settings, 5_000);
  assert.deepEqual(service.leader, member(1, "a:9001", "a:8011"));
  assert.deepEqual(service.members[1], logged[1]);
});
