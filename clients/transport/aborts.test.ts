import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { onAbort } from "./aborts.ts";

test("however many wait for a signal, it has one listener, and none when nobody waits", () => {
  const { signal } = new AbortController();
  const stops = Array.from({ length: 1_000 }, () => onAbort(signal, () => {}));
  assert.equal(getEventListeners(signal, "abort").length, 1);
  for (const stop of stops) stop();
  assert.equal(getEventListeners(signal, "abort").length, 0);
});

test("everybody who still waits is told, once", () => {
  const controller = new AbortController();
  const told: string[] = [];
  onAbort(controller.signal, () => told.push("first"));
  const stop = onAbort(controller.signal, () => told.push("stopped"));
  onAbort(controller.signal, () => told.push("last"));
  stop();
  controller.abort();
  assert.deepEqual(told, ["first", "last"]);
});
