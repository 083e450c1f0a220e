import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../../storage/testing/manual-clock.ts";
import { MIB } from "../../platform/limits.ts";
import { Throttle } from "./throttle.ts";

const TIMEOUT_MS = 5_000;

test("Bulk writes wait while memory is short, and their timeout runs only afterwards", () => {
  const clock = new ManualClock();
  const machine = { isShortOfMemory: true };
  const counts = { admitted: 0, refused: 0 };
  const throttle = new Throttle({
    writes: { isChangingOver: false, submit: () => void counts.admitted++ },
    node: { leaderId: 1 },
    machine,
    service: {
      isOpen: true,
      get overloads() {
        return assert.fail("no connection sheds");
      },
      writeRefusal: (reason) => ({ kind: "not-applied", reason, leader: undefined }),
    },
    clock,
    requestClock: clock,
    requestTimeoutMs: TIMEOUT_MS,
    dates: { arrived: () => {} },
    keepsWriteOrder: false,
    isRenewal: () => false,
    longRules: undefined,
    askTurn: () => {},
  });
  const countsAfter = (ms: number): typeof counts => {
    clock.advance(ms);
    throttle.advance();
    return counts;
  };
  const write = { command: new Uint8Array(MIB), forward: true };
  for (let count = 0; count < 10; count += 1) throttle.submit(write, () => counts.refused++);
  assert.deepEqual(countsAfter(2 * TIMEOUT_MS), { admitted: 1, refused: 0 });
  machine.isShortOfMemory = false;
  assert.deepEqual(countsAfter(10), { admitted: 8, refused: 0 });
  assert.deepEqual(countsAfter(TIMEOUT_MS), { admitted: 8, refused: 2 });
});
