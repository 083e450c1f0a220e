import assert from "node:assert/strict";
import { test } from "node:test";
import { countCalls, savedCalls, totalOf, withBundle } from "./counter.ts";
import { WORKLOADS } from "./workloads.ts";

const RISE_MAX = 1.05;

test(
  "no workload makes over 5 % more calls, or runs code for old levels",
  { timeout: 300_000 },
  () =>
    withBundle("worker", async (worker) => {
      for (const [name, workload] of Object.entries(WORKLOADS)) {
        const functions = await countCalls(worker, name, workload);
        const old = functions.filter(({ file, calls }) => calls > 0 && /\/level-\d+\//u.test(file));
        assert.deepEqual(old, [], `${name} enters a folder for an old level`);
        const calls = totalOf(functions);
        const saved = savedCalls()[name] ?? 0;
        // Far fewer calls mean that the counting is broken, or that the baseline guards nothing.
        assert.ok(
          calls <= saved * RISE_MAX && calls > saved / 2,
          `${name} makes ${calls} calls instead of ${saved}. ` +
            "If that is intended: npm run bench -- counts --save",
        );
      }
    }),
);
