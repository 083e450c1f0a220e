import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../storage/testing/manual-clock.ts";
import { CommitNotice } from "./commit-notice.ts";

function setUp(tickMs = 10) {
  const clock = new ManualClock();
  const toldAtMs: number[] = [];
  const node = {
    lastIndex: 0,
    isCommitUntold: false,
    hasReady: () => false,
    tellCommit: (): void => {
      toldAtMs.push(clock.nowMs);
      node.isCommitUntold = false;
    },
  };
  const notice = new CommitNotice({ node, clock, tickMs, turn: () => {} });
  const pass = (ms: number): void => {
    for (let passed = 0; passed < ms; passed += 0.5) clock.advance(0.5);
  };
  /** The append carries the commit index, and is committed a millisecond later. */
  const write = (): void => {
    node.lastIndex += 1;
    node.isCommitUntold = false;
    notice.update();
    pass(1);
    node.isCommitUntold = true;
    notice.update();
  };
  return { node, notice, toldAtMs, pass, write };
}

test("a series of writes needs one notice, at its end, and a lone write gets its own sooner", () => {
  const { toldAtMs, pass, write } = setUp();
  for (const pauseMs of [0.5, 2.5, 0.5, 2, 10]) {
    write();
    pass(pauseMs);
  }
  assert.deepEqual(toldAtMs, [10.5 + 3]);
  write();
  pass(10);
  assert.deepEqual(toldAtMs, [13.5, 21.5 + 1]);
});

test("the notice after a series waits no longer than a short tick", () => {
  const { toldAtMs, pass, write } = setUp(2);
  write();
  write();
  pass(10);
  assert.deepEqual(toldAtMs, [2 + 2]);
});

test("a heartbeat that carries the commit index does not begin a series", () => {
  const { node, notice, toldAtMs, pass, write } = setUp();
  write();
  node.isCommitUntold = false;
  notice.update();
  pass(10);
  write();
  pass(10);
  assert.deepEqual(toldAtMs, [12 + 1]);
});
