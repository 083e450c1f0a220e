import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { FakeGateway } from "../http/testing/fake-gateway.ts";
import { change } from "../testing/three-ports.ts";
import { AdminToken, markOf } from "./admin-token.ts";
import { Keyring } from "./keyring.ts";
import { StateGate } from "./state-gate.ts";
import { newToken } from "./token.ts";
import { issue, requireTokens, revoke } from "./tokens.ts";

const QUIET = { info: () => {}, warn: () => {} };
/** The gateway waits for no clock and no disk, so a few turns of the event loop are enough. */
const TURNS_MAX = 100;

async function turnsUntil(what: string, isDone: () => boolean): Promise<void> {
  for (let turn = 0; turn < TURNS_MAX && !isDone(); turn += 1) await nextTurn();
  assert.ok(isDone(), what);
}

function untilRecorded({ reader }: FakeGateway, token: string): Promise<void> {
  return turnsUntil("the token is recorded", () => reader.system.find(markOf(token)) !== undefined);
}

test("The token in the file becomes an admin's, and every call then needs a token", async (context) => {
  const gateway = new FakeGateway();
  const token = newToken();
  const recorder = new AdminToken(token, gateway, gateway.clock, QUIET);
  context.after(() => recorder.stop());
  gateway.clock.advance(1_000);
  await untilRecorded(gateway, token);
  assert.equal(gateway.reader.system.needsTokens, true);
  assert.equal(new Keyring(gateway).find(token)?.isAdmin, true);
});

test("A node with an admin's token opens once the state has that token, also with tokens=off", async () => {
  const gateway = new FakeGateway();
  const adminToken = newToken();
  const gate = new StateGate({
    gateway,
    keyring: new Keyring(gateway),
    clock: gateway.clock,
    adminToken,
  });
  assert.equal(gate.isOpen, false);
  const recorder = new AdminToken(adminToken, gateway, gateway.clock, QUIET);
  gateway.clock.advance(1_000);
  await untilRecorded(gateway, adminToken);
  recorder.stop();
  await change(gateway, requireTokens(false));
  assert.equal(gate.isOpen, true);
});

test("A node warns once when the token in its file is revoked, and at each start", async (context) => {
  const gateway = new FakeGateway();
  const token = newToken();
  const warn = context.mock.fn();
  const start = (): void => {
    const recorder = new AdminToken(token, gateway, gateway.clock, { ...QUIET, warn });
    context.after(() => recorder.stop());
    gateway.clock.advance(1_000);
  };
  start();
  await untilRecorded(gateway, token);
  await change(
    gateway,
    issue(newToken(), { name: "admin", admin: true }, 0, () => {}),
  );
  gateway.clock.advance(60_000);
  assert.equal(warn.mock.callCount(), 0);
  await change(gateway, revoke(new Keyring(gateway).find(token)?.number ?? 0));
  gateway.clock.advance(60_000);
  assert.equal(warn.mock.callCount(), 1);
  start();
  assert.deepEqual(warn.mock.calls[1]?.arguments[0], { event: "admin-token-revoked" });
});

test("A stop during the write of the admin's token leaves no timer", async (context) => {
  const gateway = new FakeGateway();
  const adminToken = new AdminToken(newToken(), gateway, gateway.clock, QUIET);
  gateway.isHolding = true;
  gateway.clock.advance(1_000);
  await turnsUntil("the token is submitted", () => gateway.submitted > 0);
  adminToken.stop();
  const { mock } = context.mock.method(gateway.clock, "after");
  gateway.release();
  await nextTurn();
  assert.equal(mock.callCount(), 0);
});
