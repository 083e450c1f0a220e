/** A handler runs again after a failed condition, and must not see its own earlier changes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { openKv } from "../../server/node/embed/memory/memory.ts";

const serializer = { stringify: JSON.stringify, parse: JSON.parse };
const KINDS = {
  JSON: { job: () => ({ id: 2n ** 60n + 1n, amounts: [1, 2] }), client: {} },
  "a serializer's text": { job: () => ({ amounts: [1, 2] }), client: { serializer } },
  bytes: { job: () => Uint8Array.of(1, 2), client: {} },
};

for (const [kind, { job, client }] of Object.entries(KINDS)) {
  test(`Each run of a handler gets the stored value of a job of ${kind}`, async (context) => {
    const kv = openKv(":memory:", { client });
    context.after(() => kv.close());
    const queue = kv.queue("jobs");
    await queue.add(job());
    const seen: unknown[] = [];
    await new Promise((onAcknowledged, onError) => {
      void queue.work(
        async ({ value }, _signal, txn) => {
          seen.push(structuredClone(value));
          (value instanceof Uint8Array ? value : Object(value).amounts).fill(0);
          const { revision } = await kv.put("total", "0");
          if (seen.length < 3) await kv.put("total", "1");
          txn.ifRevision("total", revision).put("total", "2");
        },
        { onAcknowledged, onError },
      );
    });
    assert.deepEqual(seen, [job(), job(), job()]);
  });
}
