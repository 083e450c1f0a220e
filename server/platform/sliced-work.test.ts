import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../storage/testing/manual-clock.ts";
import { SlicedWork } from "./sliced-work.ts";

test("long work takes turns, a millisecond of it in one pass of the event loop", () => {
  const clock = new ManualClock();
  const work = new SlicedWork(clock);
  const done: string[] = [];
  const add = (name: string, steps: number): void => {
    let left = steps;
    work.add(() => {
      clock.nowMs += 0.4;
      done.push(name);
      left -= 1;
      return left === 0;
    });
  };
  add("a", 3);
  add("b", 2);
  assert.deepEqual(done, [], "nothing runs in the caller's turn");
  clock.runSoon();
  assert.deepEqual(done, ["a", "b", "a"]);
  add("c", 1);
  clock.runSoon();
  assert.deepEqual(done, ["a", "b", "a", "b", "a", "c"]);
  clock.runSoon();
  assert.equal(done.length, 6);
});

test("Work that a step causes for later counts against the budget of its pass", () => {
  const clock = new ManualClock();
  const work = new SlicedWork(clock);
  let done = 0;
  for (let left = 5; left > 0; left -= 1) {
    work.add(() => {
      work.charge(0.6);
      done += 1;
      return true;
    });
  }
  const doneAfterPass = (): number => {
    clock.runSoon();
    return done;
  };
  assert.deepEqual([doneAfterPass(), doneAfterPass(), doneAfterPass()], [2, 4, 5]);
});

test("work that is added by a step is done, too", () => {
  const clock = new ManualClock();
  const work = new SlicedWork(clock);
  const done: string[] = [];
  work.add(() => {
    done.push("first");
    work.add(() => done.push("second") > 0);
    return true;
  });
  clock.runSoon();
  assert.deepEqual(done, ["first", "second"]);
  work.add(() => done.push("third") > 0);
  clock.runSoon();
  assert.deepEqual(done, ["first", "second", "third"]);
});

test("long work gets a quarter of the time of slow passes, up to ten milliseconds", () => {
  const clock = new ManualClock();
  let steps = 0;
  new SlicedWork(clock).add(() => {
    clock.nowMs += 1;
    steps += 1;
    return steps === 100;
  });
  const stepsAfter = (otherMs: number): number => {
    steps = 0;
    clock.nowMs += otherMs;
    clock.runSoon();
    return steps;
  };
  assert.deepEqual([500, 2, 20, 500, 0].map(stepsAfter), [1, 1, 5, 10, 1]);
});
