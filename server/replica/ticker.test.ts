import assert from "node:assert/strict";
import { test } from "node:test";
import type { Clock, Timer } from "../../raft/index.ts";
import { Ticker } from "./ticker.ts";

const TIMING = {
  tickMs: 10,
  heartbeatMs: 50,
  electionTimeoutMs: 250,
  requestTimeoutMs: 1_000,
  leaseDriftBound: undefined,
};

/** Returns a clock with a single timer, which a test can run, and a replica that counts calls. */
function setUp() {
  const armed: { delayMs: number; run: () => void; isCancelled: boolean }[] = [];
  const after = (delayMs: number, run: () => void): Timer => {
    const timer = { delayMs, run, isCancelled: false };
    armed.push(timer);
    return { cancel: () => (timer.isCancelled = true) };
  };
  const clock: Clock = { now: () => 0, every: after, after, soon: () => {} };
  const calls: string[] = [];
  const replica = {
    restMs: 0,
    get isAtRest(): boolean {
      return this.restMs > 0;
    },
    tick: () => void calls.push("tick"),
    rested: () => void calls.push("rested"),
  };
  const ticker = new Ticker(clock, TIMING, replica);
  const delays = () => armed.filter(({ isCancelled }) => !isCancelled).map((one) => one.delayMs);
  return { ticker, replica, calls, armed, delays };
}

test("ticks are rare at rest, and frequent again as soon as something begins", () => {
  const { ticker, replica, calls, armed, delays } = setUp();
  armed.at(-1)?.run();
  replica.restMs = 50;
  armed.at(-1)?.run();
  assert.deepEqual(delays(), [10, 10, 50]);
  assert.equal(ticker.isResting, true);
  ticker.wake();
  assert.deepEqual(delays(), [10, 10, 10]);
  assert.deepEqual(calls, ["tick", "tick", "rested"]);
  ticker.wake();
  assert.equal(armed.length, 4, "it is awake already");
  ticker.cancel();
  assert.equal(delays().length, 2);
});

test("a follower whose leader fell silent reads its messages before it counts the silence", () => {
  const { replica, calls, armed, delays } = setUp();
  replica.restMs = 190;
  armed.at(-1)?.run();
  replica.restMs = 0;
  armed.at(-1)?.run();
  assert.deepEqual([calls, delays()], [["tick"], [10, 190, 0]], "the event loop passes once");
  armed.at(-1)?.run();
  assert.deepEqual([calls, delays().at(-1)], [["tick", "rested"], 10]);
});

test("A replica that ends within a tick gets no further tick", () => {
  const { ticker, replica, armed, delays } = setUp();
  replica.tick = () => void ticker.cancel();
  armed.at(-1)?.run();
  assert.deepEqual(delays(), []);
});
