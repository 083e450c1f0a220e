import assert from "node:assert/strict";
import { test } from "node:test";
import { eventOfWaiting } from "./discovery/waiting.ts";
import { eventOfDoubt } from "./members/start-doubt.ts";

test("A node that waits at its start logs the codes that programs know from earlier releases", () => {
  const doubts = ["missing", "past", "wiped", "claimed", "uncalled", "recalled"] as const;
  assert.deepEqual(
    doubts.map((kind) => eventOfDoubt({ kind, members: [] })),
    ["founders-missing", "disk-empty", "disk-empty", "disk-empty", "uncalled", "recalled"],
  );
  const waits = ["no-leader", "unfinished-founding", "removed"] as const;
  assert.deepEqual(waits.map(eventOfWaiting), ["joining-waits", "founders-missing", "removed"]);
});
