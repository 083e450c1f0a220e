import assert from "node:assert/strict";
import { test } from "node:test";
import { durationMs, durationText } from "./duration.ts";

test("a time has a number and a unit, and nothing else is one", () => {
  const times = {
    "250ms": 250,
    "30s": 30_000,
    "5m": 300_000,
    "1.5h": 5_400_000,
    "7d": 604_800_000,
  };
  for (const [text, ms] of Object.entries(times)) assert.equal(durationMs(text), ms, text);
  for (const text of ["30", "", "s", "-5s", "5 s", "5S", "1h30m", "5w", ".5h", "5s\n", "٣s"]) {
    assert.equal(durationMs(text), undefined, text);
  }
});

test("a time is shown as it can be typed", () => {
  for (const text of ["1ms", "1500ms", "90s", "5m", "1h", "30d"]) {
    assert.equal(durationText(durationMs(text) ?? 0), text);
  }
});
