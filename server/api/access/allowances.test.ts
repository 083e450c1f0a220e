import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeSystemWrite, FEATURE_LEVEL_MAX, KvStateMachine } from "../../kv/index.ts";
import { LogWriter } from "../../kv/testing/entries.ts";
import { Allowances, RateAllowance } from "./allowances.ts";
import { limitsChange } from "./limits.ts";

test("a second's worth may come at once, and then as much as the limit says", () => {
  const allowance = new RateAllowance();
  allowance.limits = { requestsPerSecond: 4 };
  const taken = (nowMs: number) => {
    let count = 0;
    while (allowance.take(nowMs) === 0) count += 1;
    return count;
  };
  assert.equal(taken(10_000), 4);
  assert.equal(allowance.take(10_000), 250, "how long to wait for the next one");
  assert.equal(taken(10_249), 0);
  assert.equal(taken(10_250), 1);
  assert.equal(taken(10_750), 2);
  assert.equal(taken(99_000), 4, "who did not ask for long has saved nothing up");
  allowance.limits = { requestsPerSecond: 1 };
  assert.equal(taken(200_000), 1);
});

test("a clock with fractions takes no request away", () => {
  for (let nowMs = 0.1; nowMs < 100; nowMs += 0.7) {
    const allowance = new RateAllowance();
    allowance.limits = { requestsPerSecond: 7 };
    for (let count = 0; count < 7; count += 1) assert.equal(allowance.take(nowMs), 0, `${nowMs}`);
    assert.ok(allowance.take(nowMs) > 100);
  }
});

test("bytes are counted once they are known, and those that follow wait for them", () => {
  const allowance = new RateAllowance();
  allowance.limits = { bytesPerSecond: 1_000, requestsPerSecond: 1_000 };
  assert.equal(allowance.take(0), 0);
  allowance.spend(5_000, 0);
  assert.equal(allowance.take(0), 4_000);
  assert.equal(allowance.take(3_999), 1);
  assert.equal(allowance.take(4_000), 0);
  allowance.limits = {};
  allowance.spend(1e9, 4_000);
  assert.equal(allowance.take(4_000), 0, "nothing is counted without a limit");
});

test("each watch has one place, however often it says that it is over", () => {
  const allowance = new RateAllowance();
  allowance.limits = { watches: 1 };
  const leave = allowance.openWatch();
  assert.equal(allowance.openWatch(), undefined);
  leave?.();
  leave?.();
  assert.ok(allowance.openWatch() !== undefined);
  assert.equal(allowance.openWatch(), undefined);
});

test("new limits count at once, and do not forget what was used", () => {
  const machine = new KvStateMachine();
  const log = new LogWriter(machine);
  log.raiseLevel(FEATURE_LEVEL_MAX);
  const allowances = new Allowances(machine);
  const rights = { isAdmin: false, roles: [], roleNames: [], rolesState: "" };
  const shop = { number: 7, name: "shop", ...rights, expiresAt: 0 };
  const limit = (requestsPerSecond: number) => {
    const changes = [limitsChange(7, { requestsPerSecond }, 0)];
    log.apply(encodeSystemWrite({ compares: [], changes }));
  };
  assert.equal(allowances.of(shop), undefined);
  limit(1);
  assert.equal(allowances.of(shop)?.take(0), 0);
  assert.equal(allowances.of({ ...shop, number: 8 }), undefined);
  limit(2);
  assert.equal(allowances.of(shop)?.take(0), 500);
  limit(0);
  assert.equal(allowances.of(shop), undefined);
});
