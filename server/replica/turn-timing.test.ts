import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../storage/testing/manual-clock.ts";
import { TurnTiming } from "./turn-timing.ts";

function setUp() {
  const clock = new ManualClock();
  const state = { turns: 0 };
  const timing = new TurnTiming(clock, () => {
    state.turns += 1;
  });
  return { clock, state, timing };
}

test("a single request does not wait, and one among many waits for five passes at most", () => {
  const { clock, state, timing } = setUp();
  timing.ask(false);
  clock.runSoon();
  assert.equal(state.turns, 1);
  timing.ask(false);
  for (let passes = 0; passes < 5; passes += 1) {
    assert.equal(state.turns, 1);
    timing.ask(false);
    clock.runSoon();
  }
  assert.equal(state.turns, 2);
});

test("a read does not wait because the second follower confirms it, too", () => {
  const { clock, state, timing } = setUp();
  timing.ask(true);
  timing.ask(true);
  clock.runSoon();
  assert.equal(state.turns, 1);
  assert.equal(clock.runSoon(), false);
});

test("A turn waits while each pass accepts a connection, but not for long", () => {
  const clock = new ManualClock();
  let passes = 0;
  const turnsAt: number[] = [];
  const passing = { soon: (run: () => void) => clock.soon(run), now: () => passes };
  const timing = new TurnTiming(passing, () => turnsAt.push(passes));
  timing.ask(false);
  for (; passes < 100; passes += 1) {
    timing.accepted();
    clock.runSoon();
  }
  assert.deepEqual(turnsAt, [48]);
});
