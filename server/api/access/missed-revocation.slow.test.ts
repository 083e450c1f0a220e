/** Tests requests without a log entry of their caller, at a node whose rights are out of date. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { FakeGateway } from "../http/testing/fake-gateway.ts";
import { change, giveToken, httpRequest, openPorts, requireToken } from "../testing/three-ports.ts";
import { Keyring } from "./keyring.ts";
import { requireTokens, revoke } from "./tokens.ts";

const CHANGES: readonly (readonly ["http" | "etcd", string, string])[] = [
  ["http", "POST /v1/members", '{"id":9,"peerAddress":"a:1001","clientAddress":"a:1002"}'],
  ["http", "POST /v1/members/2/promote", ""],
  ["http", "PATCH /v1/members/2", '{"peerAddress":"a:1001"}'],
  ["http", "DELETE /v1/members/2", ""],
  ["http", "POST /v1/cluster/transfer", ""],
  ["http", "POST /v1/cluster/upgrade", ""],
  ["etcd", "POST /v3/maintenance/transfer-leadership", '{"targetID":2}'],
];
const TICKET = ["http", "POST /v1/tickets", '{"prefix":"a"}'] as const;

async function start(context: TestContext) {
  const { gateway, ask } = await openPorts(context);
  const statusOf = async ([protocol, line, body]: (typeof CHANGES)[number], token?: string) => {
    const answer = await ask(protocol, httpRequest(line, body, token ? { token } : {}));
    return Number(answer.split(" ")[1]);
  };
  return { gateway, statusOf };
}

/** The node learns of `missed` only when a linearizable read makes it catch up. */
function lag(context: TestContext, gateway: FakeGateway, missed: () => Promise<unknown>): void {
  const { mock } = context.mock.method(
    gateway,
    "read",
    (...read: Parameters<FakeGateway["read"]>) => {
      assert.equal(read[0].consistency, "linearizable");
      mock.restore();
      void missed().then(() => gateway.read(...read));
    },
  );
}

for (const call of [...CHANGES, TICKET]) {
  test(`${call[1]} is refused by a node that has missed the revocation`, async (context) => {
    const { gateway, statusOf } = await start(context);
    const { root } = await requireToken(gateway);
    const former = await giveToken(gateway, { name: "former", admin: true });
    const number = new Keyring(gateway).find(former)?.number ?? 0;
    lag(context, gateway, () => change(gateway, revoke(number)));
    assert.equal(await statusOf(call, former), 401);
    assert.equal(gateway.lastQuestion, undefined);
    assert.deepEqual(gateway.reader.system.list("ticket/"), []);
    assert.equal(await statusOf(call, root), call === TICKET ? 201 : 200);
  });

  test(`${call[1]} is refused by a node that has missed tokens=on`, async (context) => {
    const { gateway, statusOf } = await start(context);
    await giveToken(gateway, { name: "root", admin: true });
    lag(context, gateway, () => change(gateway, requireTokens(true)));
    assert.equal(await statusOf(call), 401);
    assert.equal(gateway.lastQuestion, undefined);
  });
}

test("a node that cannot catch up changes no member, and lets the client try another", async (t) => {
  const { gateway, statusOf } = await start(t);
  for (const reason of ["timeout", "no-leader"] as const) {
    gateway.readOutcome = { kind: "refused", reason, leader: undefined };
    for (const call of CHANGES) {
      const isReadTimeout = reason === "timeout" && call[0] === "http";
      assert.equal(await statusOf(call), isReadTimeout ? 504 : 503, call[1]);
    }
  }
  assert.equal(gateway.lastQuestion, undefined);
});

test("the list of members and a dry run need no confirmed read", async (context) => {
  const { gateway, statusOf } = await start(context);
  gateway.readOutcome = { kind: "refused", reason: "timeout", leader: undefined };
  assert.equal(await statusOf(["http", "GET /v1/members", ""]), 200);
  assert.equal(await statusOf(["http", "DELETE /v1/members/2?dryRun", ""]), 200);
});

test("a leader that stays in office without a majority for reads can be operated", async (t) => {
  const { gateway, statusOf } = await start(t);
  const { root } = await requireToken(gateway);
  const former = await giveToken(gateway, { name: "former", admin: true });
  const number = new Keyring(gateway).find(former)?.number ?? 0;
  const removeWhile = (happens: () => Promise<unknown>, token: string): Promise<number> => {
    gateway.statusOverrides = { role: "leader" };
    const { mock } = t.mock.method(
      gateway,
      "read",
      (...[, done]: Parameters<FakeGateway["read"]>) => {
        mock.restore();
        void happens().then(() => done({ kind: "refused", reason: "timeout", leader: undefined }));
      },
    );
    return statusOf(["http", "DELETE /v1/members/2", ""], token);
  };
  for (const meanwhile of [{ role: "follower" }, { term: 9 }, { commitIndex: 99 }] as const) {
    const changeStatus = async () => Object.assign(gateway.statusOverrides, meanwhile);
    assert.equal(await removeWhile(changeStatus, root), 504, JSON.stringify(meanwhile));
  }
  assert.equal(await removeWhile(() => change(gateway, revoke(number)), former), 401);
  assert.equal(gateway.lastQuestion, undefined);
  assert.equal(await removeWhile(async () => {}, root), 200);
});
