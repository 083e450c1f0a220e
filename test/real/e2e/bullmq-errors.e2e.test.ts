/** A program that has moved from BullMQ may still throw its errors, which have our names. */
import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { join } from "node:path";
import { test } from "node:test";
import { openKv } from "../../../server/node/embed/memory/memory.ts";
import { LIBRARIES, skipWithout } from "../support/redis/libraries.ts";

const skip = skipWithout("bullmq");

test("BullMQ's DelayedError and UnrecoverableError are ordinary failures", { skip }, async () => {
  const bullmq = createRequire(join(LIBRARIES, "package.json"))("bullmq");
  const errors = [new bullmq.DelayedError("30s"), new bullmq.UnrecoverableError("gone")];
  assert.deepEqual(
    errors.map(({ name }) => name),
    ["DelayedError", "UnrecoverableError"],
  );
  const kv = openKv(":memory:");
  const reported: unknown[] = [];
  const deliveries: number[] = [];
  await kv.queue("q").add("job");
  await kv.queue("q").work(
    (job) => {
      if (deliveries.push(job.deliveries) <= errors.length) throw errors[deliveries.length - 1];
    },
    { onError: (error) => reported.push(error) },
  );
  await kv.advance(3_000);
  assert.deepEqual([reported, deliveries], [errors, [1, 2, 3]]);
  await kv.close();
});
