import assert from "node:assert/strict";
import { test } from "node:test";
import { QuotaWatch } from "./quota-watch.ts";

test("it is said once when keys take too much, and once when they do no more", () => {
  const lines: string[] = [];
  const log = {
    info: (_fields: object, message: string) => lines.push(`info ${message}`),
    warn: (_fields: object, message: string) => lines.push(`warn ${message}`),
  };
  const watch = new QuotaWatch(log);
  const quota = { prefix: "a", bytesMax: 0, keysMax: 0, bytesWarn: 100, keysWarn: 0, keys: 1 };
  const unevicted = { evict: undefined, protectedBytes: 0, protectedKeys: 0 };
  const told = [50, 101, 200, 100, 99].map((bytes) =>
    watch.look([{ ...quota, ...unevicted, bytes }]),
  );
  assert.deepEqual(told, [0, 1, 1, 0, 0]);
  assert.deepEqual(lines, [
    "warn the warning limit of a quota is exceeded",
    "info the warning limit of a quota is no longer exceeded",
  ]);
});
