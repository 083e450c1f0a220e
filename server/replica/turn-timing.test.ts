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

/** Returns the times of the turns, each of which leaves work. */
function turnsDuring(passesMs: readonly number[], accepts: boolean): readonly number[] {
  const clock = new ManualClock();
  const turnsAt: number[] = [];
  const timing: TurnTiming = new TurnTiming(clock, () => {
    turnsAt.push(clock.now());
    timing.ask(false);
  });
  timing.ask(false);
  for (const passMs of passesMs) {
    clock.advance(passMs);
    if (accepts) timing.accepted();
    clock.runSoon();
  }
  return turnsAt;
}

test("A turn waits while each pass accepts a connection, but not for long", () => {
  assert.deepEqual(turnsDuring(new Array(100).fill(1), true), [49, 98]);
});

test("Connections get their time also after a long pass of input", () => {
  assert.deepEqual(turnsDuring([100, ...new Array(50).fill(1)], true), [148]);
});

test("Without new connections, a long pass of input earns as much time for work", () => {
  assert.deepEqual(turnsDuring([32, 0], false), [32, 32, 32, 32, 32]);
});
