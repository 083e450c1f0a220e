import assert from "node:assert/strict";
import { test } from "node:test";
import { rangeOf } from "../bytes/byte-range.ts";
import { BtreeEngine } from "../engines/testing/btree.ts";
import { HashSum } from "../hashes/hash-sum.ts";
import type { NumberedKeys } from "../records/numbered-keys.ts";
import { EngineStore } from "./engine-store.ts";
import { readNumbers, writeNumbers } from "./store-numbers.ts";

function open(engine: BtreeEngine) {
  let index: NumberedKeys | undefined;
  const keepWith = (byDeadline: NumberedKeys): void => {
    index = byDeadline;
  };
  const store = new EngineStore(engine, new HashSum(), { add() {}, remove() {}, keepWith });
  const put = (key: string, expiresAt: number): void => {
    const numbers = { revision: store.revision + 1, expiresAt, lease: 0, time: 0, principal: 0 };
    store.put(rangeOf(key), rangeOf("value"), { type: "binary", ...numbers });
  };
  return { store, put, expiring: () => index?.size };
}

test("the count of expiring records follows each write, and survives a restart", () => {
  const engine = new BtreeEngine();
  const { store, put, expiring } = open(engine);
  for (const key of ["kept", "renewed", "persisted", "removed"]) put(key, 100);
  put("renewed", 200);
  put("persisted", 0);
  store.remove(rangeOf("removed"), store.revision + 1);
  assert.equal(expiring(), 2);
  store.noteNumbers();
  assert.equal(open(engine).expiring(), 2);
});

test("after a checkpoint without the count, the records that are written later count", () => {
  const engine = new BtreeEngine();
  const old = open(engine);
  for (const key of ["renewed", "removed"]) old.put(key, 100);
  old.store.noteNumbers();
  const { expiring: _, ...withoutCount } = readNumbers(engine);
  writeNumbers(engine, withoutCount);
  const upgraded = open(engine);
  assert.equal(upgraded.expiring(), 0);
  for (const key of ["renewed", "new"]) upgraded.put(key, 200);
  upgraded.store.noteNumbers();
  const { store, expiring } = open(engine);
  store.remove(rangeOf("removed"), store.revision + 1);
  assert.equal(expiring(), 2);
});
