import assert from "node:assert/strict";
import { test } from "node:test";
import { EventLoop } from "./event-loop.ts";
import { Scheduler } from "./scheduler.ts";

interface Bench {
  readonly scheduler: Scheduler;
  readonly loop: EventLoop;
  readonly seen: string[];
  /** Returns a step that records its start and takes this long. */
  readonly step: (name: string, workMs?: number) => () => void;
}

function bench(): Bench {
  const scheduler = new Scheduler();
  const loop = new EventLoop(scheduler, (run) => run());
  const seen: string[] = [];
  const step = (name: string, workMs = 0) => {
    return () => {
      seen.push(`${name} at ${Math.round(scheduler.nowMs)}`);
      loop.work(workMs);
    };
  };
  return { scheduler, loop, seen, step };
}

test("a process that was not scheduled finds its late timers before its mail", () => {
  const { scheduler, loop, seen, step } = bench();
  loop.pause(100);
  loop.soon(step("soon"));
  scheduler.after(10, () => loop.arrival(step("mail")));
  scheduler.after(50, () => loop.timer(step("timer")));
  scheduler.runFor(200);
  assert.deepEqual(seen, ["timer at 100", "mail at 100", "soon at 100"]);
});

test("while a process works, everything else of it waits, in the order in which it came", () => {
  const { scheduler, loop, seen, step } = bench();
  loop.arrival(step("long", 30));
  for (const name of ["first", "second", "third"]) {
    scheduler.after(10, () => loop.arrival(step(name, 5)));
  }
  scheduler.runFor(100);
  assert.deepEqual(seen, ["long at 0", "first at 30", "second at 35", "third at 40"]);
});

test("what comes while a round is under way is left for the next one", () => {
  const { scheduler, loop, seen, step } = bench();
  loop.arrival(step("work", 10));
  loop.arrival(() => {
    step("mail", 10)();
    loop.arrival(step("late mail"));
    loop.soon(step("soon"));
  });
  scheduler.runFor(100);
  assert.deepEqual(seen, ["work at 0", "mail at 10", "soon at 20", "late mail at 20"]);
});

test("nothing runs in a process that has ended", () => {
  const { scheduler, loop, seen, step } = bench();
  loop.soon(step("soon"));
  loop.end();
  loop.arrival(step("mail"));
  scheduler.runFor(100);
  assert.deepEqual(seen, []);
});
