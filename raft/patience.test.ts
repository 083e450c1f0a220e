/** Tests how long a leader may be silent, which depends on earlier measurements. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Patience } from "./patience.ts";

const TIMEOUT_MS = 250;

test("where everybody answers in time, the election timeout is all there is", () => {
  const patience = new Patience(TIMEOUT_MS);
  for (let awakeMs = 0; awakeMs < 60_000; awakeMs += 50) patience.silenceEnded(60, awakeMs);
  assert.equal(patience.ms, TIMEOUT_MS);
});

test("a silence that turned out to be nothing is allowed twice over, up to four timeouts", () => {
  const patience = new Patience(TIMEOUT_MS);
  patience.silenceEnded(200, 1_000);
  assert.equal(patience.ms, 400);
  patience.silenceEnded(900, 2_000);
  assert.equal(patience.ms, 4 * TIMEOUT_MS);
});

test("a loss teaches nothing", () => {
  const patience = new Patience(TIMEOUT_MS);
  patience.silenceEnded(30_000, 30_000);
  assert.equal(patience.ms, TIMEOUT_MS);
});

test("a busy time is remembered for ten seconds, and forgotten after twenty", () => {
  const patience = new Patience(TIMEOUT_MS);
  patience.silenceEnded(300, 9_000);
  for (let awakeMs = 9_050; awakeMs <= 19_000; awakeMs += 50) patience.silenceEnded(50, awakeMs);
  assert.equal(patience.ms, 600);
  for (let awakeMs = 19_050; awakeMs <= 31_000; awakeMs += 50) patience.silenceEnded(50, awakeMs);
  assert.equal(patience.ms, TIMEOUT_MS);
});

test("A limit that was too short doubles, up to the ceiling", () => {
  const patience = new Patience(TIMEOUT_MS, 5 * TIMEOUT_MS);
  const limitsMs = [1, 2, 3, 4].map(() => {
    patience.double();
    return patience.ms;
  });
  assert.deepEqual(limitsMs, [500, 1_000, 1_250, 1_250]);
});

test("One late answer raises the limit by a step, and lasting slowness up to the ceiling", () => {
  const patience = new Patience(TIMEOUT_MS);
  const limitsMs = [1, 2, 3, 4, 5].map((answer) => {
    patience.waited(5_000, answer * 5_000);
    return patience.ms;
  });
  assert.deepEqual(limitsMs, [1_000, 2_000, 4_000, 8_000, 8_000]);
});
