/** Tests the cost of keys that expire together, because other requests wait in the meantime. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { BtreeEngine } from "../../1-store/engines/testing/btree.ts";
import { EngineStore, encodeOperation, FEATURE_LEVEL_MAX, KvStateMachine } from "../../index.ts";
import { byteString, bytes, LogWriter } from "../../testing/entries.ts";
import { PUT } from "../../testing/recorded-log.ts";

class CountingEngine extends BtreeEngine {
  scans = 0;

  override scan(...given: Parameters<BtreeEngine["scan"]>): void {
    this.scans += 1;
    super.scan(...given);
  }
}

test("the keys that expire in one entry are found without a scan for each key", () => {
  const engine = new CountingEngine();
  const machine = new KvStateMachine({
    openStore: (sum, ends) => {
      return new EngineStore(engine, sum, ends);
    },
  });
  const log = new LogWriter(machine);
  log.raiseLevel(FEATURE_LEVEL_MAX);
  for (let key = 0; key < 600; key += 1) {
    const plain = { wantPrevious: false, condition: { kind: "none" } } as const;
    const text = { key: byteString(`k${key}`), value: bytes("v"), type: "text" } as const;
    const expiry = { kind: "ttl", ttlMs: 1_000 } as const;
    log.apply(encodeOperation({ kind: "put", ...text, ...plain, expiry }, {}));
  }
  log.wait(2_000);
  engine.scans = 0;
  log.tick();
  assert.equal(machine.reader.keyCount, 100);
  assert.ok(engine.scans < 10, `${engine.scans} scans`);
  log.tick();
  assert.equal(machine.reader.keyCount, 0);
  assert.equal(machine.reader.expiring.next, undefined);
});

test("keys that are renewed in turn need no scan for each key, and still expire", () => {
  const engine = new CountingEngine();
  const machine = new KvStateMachine({
    openStore: (...parts) => new EngineStore(engine, ...parts),
  });
  const log = new LogWriter(machine);
  log.raiseLevel(FEATURE_LEVEL_MAX);
  const putsFor = (ttlMs: number) =>
    Array.from({ length: 100 }, (_, at) => {
      const expiry = { kind: "ttl", ttlMs: ttlMs + at } as const;
      return encodeOperation({ ...PUT, key: `k${at}`, value: "v", expiry }, {});
    });
  log.applyTogether(putsFor(1_000));
  engine.scans = 0;
  log.applyTogether(putsFor(2_000));
  assert.ok(engine.scans < 10, `${engine.scans} scans`);
  log.wait(2_049);
  log.tick();
  assert.equal(machine.reader.keyCount, 50);
});
