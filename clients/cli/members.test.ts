/** Tests the commands for members with simulated nodes that only store a list of them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterMember } from "../contract/member-contract.ts";
import { commandLine } from "../testing/command-line.ts";
import type { SeenRequest } from "../testing/fake-cluster.ts";
import { EXIT } from "./context.ts";

function member(id: number, changes: Partial<ClusterMember> = {}): ClusterMember {
  const addresses = { peerAddress: `n${id}:9001`, clientAddress: `n${id}:8001` };
  return { id, role: "voter", ...addresses, reachable: true, behind: 0, ...changes };
}

/** A new member becomes a voter after this many requests for the list. */
function setUp(first: readonly ClusterMember[], looksBeforeVoting = 3, hasJustFailed = false) {
  const { run, cluster } = commandLine();
  let members = [...first];
  const changes: string[] = [];
  let looks = 0;
  const answer = (status: number, body: object) => ({ status, body });
  cluster.fault = ({ method, path, body }: SeenRequest) => {
    const quorum = { voters: members.length, majority: 2, reachable: members.length, mayFail: 1 };
    if (method === "GET") {
      looks += 1;
      const votes = ({ role }: ClusterMember) => role === "voter" || looks > looksBeforeVoting;
      members = members.map((each) => (votes(each) ? { ...each, role: "voter" } : each));
      return answer(200, { clusterId: "test", leaderId: 1, quorum, members });
    }
    if (path.includes("dryRun")) {
      const before = { ...quorum, reachable: hasJustFailed ? 2 : 3 };
      return answer(200, { changed: true, before, after: { ...quorum, reachable: 2 } });
    }
    changes.push(`${method} ${path.split("?")[0]}`);
    const id = Number(/members\/(\d+)/u.exec(path)?.[1]);
    if (method === "DELETE") members = members.filter((each) => each.id !== id);
    const added = method === "POST" ? JSON.parse(String(body)) : undefined;
    const isNew = added !== undefined && !members.some((each) => each.id === added.id);
    const role = "learner";
    if (isNew) members.push(member(added.id, { role, ...added, reachable: false }));
    const done = { changed: true, leaderId: 1, before: quorum, after: quorum, members };
    return answer(200, added === undefined ? done : { ...done, join: "JOIN" });
  };
  return { run, changes, ids: () => members.map(({ id }) => id) };
}

const THREE = [member(1), member(2), member(3)];

test("replace removes the old member once the new one votes", async () => {
  const { run, changes, ids } = setUp(THREE);
  const [code, output, said] = await run("member replace 3 4=n4:9001/n4:8001");
  assert.equal(code, EXIT.ok);
  assert.equal(output, "member 4 has replaced member 3\n");
  assert.match(
    said,
    /raft-kv join JOIN\n.*RAFT_KV_CONFIG\nwaiting until member 4 votes: it is down/u,
  );
  assert.deepEqual(changes, ["POST /v1/members", "DELETE /v1/members/3"]);
  assert.deepEqual(ids(), [1, 2, 4]);
});

test("replace gives up without having removed anybody, and goes on when it is typed again", async () => {
  const { run, changes, ids } = setUp(THREE, 1_000);
  const [code, , said] = await run("member replace 3 4=n4:9001/n4:8001 --wait 2000");
  assert.equal(code, EXIT.notApplied);
  assert.match(said, /no member was removed\. Repeat the command/u);
  assert.deepEqual(changes, ["POST /v1/members"]);
  assert.deepEqual(ids(), [1, 2, 3, 4]);
});

test("a member whose disk was lost goes before it comes back, and one that is there stays", async () => {
  const lost = setUp([member(1), member(2), member(3, { reachable: false })]);
  const [code, , said] = await lost.run("member replace 3 3=n3:9001/n3:8001");
  assert.equal(code, EXIT.ok);
  assert.match(said, /^if it is not running, start it on its machine: /u);
  assert.deepEqual(lost.changes, ["DELETE /v1/members/3", "POST /v1/members"]);
  const there = setUp(THREE);
  assert.equal((await there.run("member replace 3 3=n3:9001/n3:8001"))[0], EXIT.ok);
  assert.deepEqual(there.changes, ["POST /v1/members"], "which changes nothing");
  const halfWay = setUp([member(1), member(2), member(3, { role: "learner", reachable: false })]);
  await halfWay.run("member replace 3 3=n3:9001/n3:8001");
  assert.deepEqual(halfWay.changes, ["POST /v1/members"], "it was removed before");
});

test("replace does not trust a member that answered a moment ago, or claim what it has not done", async () => {
  const failed = setUp(THREE, 3, true);
  assert.equal((await failed.run("member replace 3 3=n3:9001/n3:8001"))[0], EXIT.ok);
  assert.deepEqual(failed.changes, ["DELETE /v1/members/3", "POST /v1/members"]);
  const { run, ids } = setUp(THREE);
  assert.match((await run("member replace 3 3=n3:9001/n3:8001"))[1], /nothing was replaced/u);
  assert.match((await run("member replace 9 3=n3:9001/n3:8001"))[1], /9 is not a member/u);
  assert.equal((await run("member replace 9 4=n4:9001/n4:8001"))[0], EXIT.absent);
  assert.deepEqual(ids(), [1, 2, 3]);
});

test("list shows who is down, and how many may fail", async () => {
  const { run } = setUp([member(1), member(2, { behind: 7 }), member(3, { reachable: false })]);
  const [, output] = await run("member list");
  assert.match(output, /^1 +voter +n1:9001 +n1:8001 +leads$/mu);
  assert.match(output, /^2 .*up, 7 entries behind$/mu);
  assert.match(output, /^3 .*down$/mu);
  assert.match(output, /^3 voters, all up; 2 needed, so 1 may fail$/mu);
});

test("what is no member, or no action, is refused before anything is sent", async () => {
  const { run, changes } = setUp(THREE);
  const wrong = ["grow 3", "add 4", "add 4=a", "remove", "remove x", "list 3", "replace 3"];
  for (const words of wrong) {
    const [code, , said] = await run(`member ${words}`);
    assert.equal(code, EXIT.usage, `${words}: ${said}`);
  }
  assert.deepEqual(changes, []);
});

test("The list names the members without room, and says that writes fail", async () => {
  const { run, cluster } = commandLine();
  const members = [member(1), member(2, { lacks: "room" }), member(3, { lacks: "room" })];
  const quorum = { voters: 3, majority: 2, reachable: 3, mayFail: 0 };
  const body = { clusterId: "test", leaderId: 1, quorum, members, obstacle: "no-room" };
  cluster.fault = () => ({ status: 200, body });
  const [, output] = await run("member list");
  assert.match(output, /^2 .*up, lacks room$/mu);
  assert.match(output, /none may fail\nwrites fail \(no-room\)/u);
});
