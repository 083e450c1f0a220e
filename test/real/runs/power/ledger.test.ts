import assert from "node:assert/strict";
import { test } from "node:test";
import { Ledger, LostWritesError, type State } from "./ledger.ts";

function state(revision: number, values: Readonly<Record<string, string>>): State {
  return { revision, values: new Map(Object.entries(values)) };
}

const EMPTY = state(0, {});
const PUT = state(1, { "0/a": "x" });
const MOVED = state(2, { "0/b": "x" });
const WRONG = /not what it has written/u;

/** A put is sent at 1 and acknowledged at 2. A move is sent at 3, and is still in doubt at 4. */
function history(): Ledger {
  let now = 1;
  const ledger = new Ledger(() => now);
  const acknowledge = ledger.send(0, new Map([["0/a", "x"]]));
  now = 2;
  acknowledge(1);
  now = 3;
  ledger.send(0, new Map(Object.entries({ "0/a": undefined, "0/b": "x" })));
  now = 4;
  return ledger;
}

test("a write may be there once it is sent, and must be once it is acknowledged", () => {
  const ledger = history();
  assert.throws(() => ledger.judge(PUT, 0), WRONG);
  ledger.judge(EMPTY, 1);
  ledger.judge(PUT, 1);
  assert.throws(() => ledger.judge(EMPTY, 2), LostWritesError);
  assert.throws(() => ledger.judge(state(1, { "0/a": "y" }), 2), WRONG);
});

test("a transaction in doubt is there whole or not at all", () => {
  const ledger = history();
  ledger.judge(PUT, 3);
  ledger.judge(MOVED, 3);
  assert.throws(() => ledger.judge(state(2, { "0/a": "x", "0/b": "x" }), 3), WRONG);
  assert.throws(() => ledger.judge(state(2, {}), 3), WRONG);
});

test("what a restarted node has shown is binding from then on", () => {
  for (const shown of [PUT, MOVED]) {
    const other = shown === PUT ? MOVED : PUT;
    const ledger = history();
    ledger.settle(shown);
    ledger.judge(other, 3);
    ledger.judge(shown, 4);
    assert.throws(() => ledger.judge(other, 4), WRONG);
  }
});
