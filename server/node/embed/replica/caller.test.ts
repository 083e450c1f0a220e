import assert from "node:assert/strict";
import { test } from "node:test";
import { SystemClock } from "../../../platform/clock.ts";
import type { ClientWrite, WriteOutcome } from "../../../replica/outcome.ts";
import { decodeCall } from "./call.ts";
import { Caller } from "./caller.ts";

test("A call takes the current time until one of its attempts may have been applied", async () => {
  const outcomes: WriteOutcome[] = [
    { kind: "not-applied", reason: "repairing", leader: undefined },
    { kind: "unknown", reason: "timeout" },
    { kind: "not-applied", reason: "no-leader", leader: undefined },
    { kind: "not-applied", reason: "too-large", leader: undefined },
  ];
  const times: (number | undefined)[] = [];
  const gateway = {
    clocks: { clusterTime: 0, wallTimeMs: 0 },
    read: () => assert.fail("a call reads nothing"),
    submit: ({ command }: ClientWrite, done: (outcome: WriteOutcome) => void) => {
      times.push(decodeCall(command)?.sentAt);
      gateway.clocks = { clusterTime: 1_000 * times.length, wallTimeMs: 0 };
      done(outcomes.shift() ?? assert.fail("too many attempts"));
    },
  };
  await assert.rejects(
    new Caller(1, () => gateway, new SystemClock()).call("1", 60_000),
    /too large/u,
  );
  assert.deepEqual(times, [0, 1_000, 1_000, 1_000]);
});
