import assert from "node:assert/strict";
import { test } from "node:test";
import { type Harm, worseIn } from "./harm.ts";

const CALM: Harm = { errors: [], lostLocks: 0, elections: 0, passed: 3, finished: 100 };

test("The noise of a busy machine is not clearly worse", () => {
  assert.deepEqual(worseIn({ ...CALM, errors: ["late"], elections: 1, passed: 8 }, CALM), []);
});

test("Each count can make a build clearly worse", () => {
  const errors = ["a", "b", "c"];
  assert.deepEqual(
    worseIn({ errors, lostLocks: 1, elections: 2, passed: 15, finished: 90 }, CALM),
    ["errors", "lost locks", "elections", "heavy requests during a call"],
  );
});

test("A build that finishes more requests may finish more of them during a call", () => {
  assert.deepEqual(worseIn({ ...CALM, passed: 15, finished: 500 }, CALM), []);
});

test("A build cannot pass by finishing nothing", () => {
  assert.deepEqual(worseIn({ ...CALM, passed: 0, finished: 0 }, CALM), ["the load stands still"]);
});
