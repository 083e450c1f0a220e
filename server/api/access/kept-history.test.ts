import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import { FakeGateway } from "../http/testing/fake-gateway.ts";
import { KeptHistory } from "./kept-history.ts";
import { changeSettings, settingsIn } from "./settings.ts";
import { asNode, changeSystem } from "./system-change.ts";

async function pass(clock: ManualClock): Promise<void> {
  for (let turn = 0; turn < 10; turn += 1) {
    clock.advance(100);
    await new Promise(setImmediate);
  }
}

test("the first node to open the port keeps history, and brings an empty store to 1", async () => {
  const gateway = new FakeGateway();
  const clock = new ManualClock();
  gateway.ready = false;
  const kept = new KeptHistory(gateway, clock);
  await pass(clock);
  assert.equal(gateway.submitted, 0, "it waits until the node is ready");
  gateway.ready = true;
  await pass(clock);
  assert.ok(kept.isDecided);
  assert.equal(gateway.reader.revision, 1);
  assert.deepEqual(settingsIn(gateway.reader.system), { tokensRequired: false, historyKept: true });
  const another = new KeptHistory(gateway, clock);
  await pass(clock);
  assert.ok(another.isDecided);
  assert.equal(gateway.reader.revision, 1);
  kept.stop();
  another.stop();
});

test("what somebody chose stays, before and after", async () => {
  const gateway = new FakeGateway();
  const clock = new ManualClock();
  const change = (wanted: Parameters<typeof changeSettings>[0]): Promise<void> =>
    new Promise((resolve) => {
      changeSystem(asNode(gateway), true, changeSettings(wanted), () => resolve());
    });
  await change({ historyMs: 3_600_000 });
  new KeptHistory(gateway, clock);
  await pass(clock);
  const { system } = gateway.reader;
  assert.deepEqual(settingsIn(system), { tokensRequired: false, historyMs: 3_600_000 });
  await change({ historyKept: true });
  assert.deepEqual(settingsIn(system), { tokensRequired: false, historyKept: true });
  await change({ historyMs: null });
  new KeptHistory(gateway, clock);
  await pass(clock);
  assert.deepEqual(settingsIn(system), { tokensRequired: false });
});
