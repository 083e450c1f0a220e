import assert from "node:assert/strict";
import { after, before, beforeEach, test } from "node:test";
import type { MemberQuestion } from "../../../replica/index.ts";
import { httpRequest, openPorts } from "../../testing/three-ports.ts";
import { errorCode, type Fixture, request, startFixture } from "../testing/http-fixture.ts";

let fixture: Fixture;
before(async () => {
  fixture = await startFixture();
});
after(() => fixture.close());
beforeEach(() => {
  fixture.gateway.memberAnswer = undefined;
  fixture.gateway.lastQuestion = undefined;
});

const PLACE = { peerAddress: "10.0.0.4:9004", clientAddress: "10.0.0.4:8004" };

const CALLS: readonly (readonly [string, string, MemberQuestion])[] = [
  ["GET /v1/members", "", { wish: { kind: "look" }, isDryRun: false }],
  [
    "POST /v1/members",
    JSON.stringify({ id: 4, ...PLACE }),
    { wish: { kind: "add", id: 4, role: "learner", ...PLACE }, isDryRun: false },
  ],
  [
    "POST /v1/members?dryRun=true",
    JSON.stringify({ id: 4, role: "observer", ...PLACE }),
    { wish: { kind: "add", id: 4, role: "observer", ...PLACE }, isDryRun: true },
  ],
  ["POST /v1/members/4/promote", "", { wish: { kind: "promote", id: 4 }, isDryRun: false }],
  ["DELETE /v1/members/4?dryRun", "", { wish: { kind: "remove", id: 4 }, isDryRun: true }],
  [
    "PATCH /v1/members/4",
    JSON.stringify({ clientAddress: "a:8010" }),
    { wish: { kind: "move", id: 4, clientAddress: "a:8010" }, isDryRun: false },
  ],
  ["POST /v1/cluster/transfer", "", { wish: { kind: "transfer" }, isDryRun: false }],
  ["POST /v1/cluster/transfer", '{"to":2}', { wish: { kind: "transfer", to: 2 }, isDryRun: false }],
  ["POST /v1/cluster/upgrade", "", { wish: { kind: "finish-upgrade" }, isDryRun: false }],
  [
    "POST /v1/cluster/upgrade?dryRun=true",
    "",
    { wish: { kind: "finish-upgrade" }, isDryRun: true },
  ],
];

test("each call becomes the question that it stands for", async () => {
  for (const [line, body, question] of CALLS) {
    const answer = await request(fixture.port, line, [], body);
    assert.equal(answer.status, 200, `${line}: ${answer.body}`);
    assert.deepEqual(fixture.gateway.lastQuestion, question, line);
  }
});

test("what is wrong with a member is said, and nobody is asked", async () => {
  const wrong = [
    ["POST /v1/members", "{}", /id is a whole number/u],
    ["POST /v1/members", JSON.stringify({ id: 4, ...PLACE, peerAddress: "x" }), /peerAddress/u],
    [
      "POST /v1/members",
      JSON.stringify({ id: 4, ...PLACE, peerAddress: "0.0.0.0:1" }),
      /other mac/u,
    ],
    ["POST /v1/members", JSON.stringify({ id: 4, ...PLACE, clientAddress: "a:6666" }), /browsers/u],
    ["POST /v1/members", JSON.stringify({ id: 4, ...PLACE, role: "voter" }), /learner or obs/u],
    ["DELETE /v1/members/x", "", /not a valid member id/u],
    ["DELETE /v1/members/0", "", /not a valid member id/u],
    ["PATCH /v1/members/4", "{}", /changes nothing/u],
    ["PATCH /v1/members/4?dryRun=perhaps", "{}", /dryRun must be true or false/u],
  ] as const;
  for (const [line, body, message] of wrong) {
    const answer = await request(fixture.port, line, [], body);
    assert.equal(answer.status, 400, `${line}: ${answer.body}`);
    assert.match(answer.body, message);
  }
  assert.equal(fixture.gateway.lastQuestion, undefined);
});

test("a refusal has a status, a code and a way out", async () => {
  const refusals = [
    ["majority-away", 409, "UNSAFE_CHANGE", /Start or replace the members that are down/u],
    ["last-voter", 409, "UNSAFE_CHANGE", /Add another one first/u],
    ["address-taken", 409, "MEMBER_CONFLICT", /Another member/u],
    ["not-caught-up", 409, "NOT_CAUGHT_UP", /Check that it runs/u],
    ["change-pending", 503, "CHANGE_PENDING", /Try again/u],
    ["unknown-member", 404, "NOT_FOUND", /GET \/v1\/members/u],
    ["no-leader", 503, "NO_LEADER", /election/u],
  ] as const;
  for (const [reason, status, code, message] of refusals) {
    fixture.gateway.memberAnswer = { kind: "refused", reason };
    const answer = await request(fixture.port, "DELETE /v1/members/4");
    assert.deepEqual([answer.status, errorCode(answer)], [status, code], answer.body);
    assert.match(answer.body, message);
  }
  fixture.gateway.memberAnswer = { kind: "unknown" };
  const answer = await request(fixture.port, "DELETE /v1/members/4");
  assert.deepEqual([answer.status, errorCode(answer)], [504, "OUTCOME_UNKNOWN"]);
});

test("a node that is removed by its own answer knows no more than that", async () => {
  fixture.gateway.memberAnswer = { kind: "removed" };
  const { status, body } = await request(fixture.port, "DELETE /v1/members/1");
  assert.deepEqual([status, body], [200, '{"changed":true}\n']);
});

test("with forward=false a node that does not lead names who does", async () => {
  const answer = await request(fixture.port, "GET /v1/members?forward=false");
  assert.deepEqual([answer.status, errorCode(answer)], [421, "NOT_LEADER"]);
  assert.match(answer.body, /"leader":"127.0.0.1:8002"/u);
});

test("The audit log has a removal, but not its dry run", async (context) => {
  const { gateway, ask, audited } = await openPorts(context);
  gateway.memberAnswer = { kind: "removed" };
  await ask("http", httpRequest("DELETE /v1/members/4?dryRun=true", ""));
  assert.deepEqual(audited, []);
  await ask("http", httpRequest("DELETE /v1/members/4", ""));
  assert.equal(audited.length, 1);
});
