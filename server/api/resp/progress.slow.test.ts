import assert from "node:assert/strict";
import { test } from "node:test";
import { onProgress } from "../../platform/progress.ts";
import { Talker } from "./testing/talker.ts";

const ELEMENTS = 4_000;
const NUMBERS = Array.from({ length: ELEMENTS }, (_, at) => `${at}`);

/** A node only vouches for work that reports its steps. These commands have few words. */
const COMMANDS: readonly (readonly string[])[] = [
  ["COPY", "set", "copy"],
  ["SMEMBERS", "set"],
  ["SUNIONSTORE", "union", "set", "copy"],
  ["SORT", "set"],
  ["DUMP", "set"],
  ["SPOP", "set", `${ELEMENTS}`],
  ["EVAL", `for i = 1, ${1_000 * ELEMENTS} do end`, "0"],
];

test("commands that work on many elements, and loops in Lua, report their steps", async (context) => {
  const talker = new Talker();
  await talker.command("SADD", "set", ...NUMBERS);
  let reports = 0;
  context.after(
    onProgress(() => {
      reports += 1;
    }),
  );
  for (const words of COMMANDS) {
    reports = 0;
    assert.match(await talker.command(...words), /^[:*$]/u);
    assert.ok(reports >= ELEMENTS / 100, `${words[0]} reported ${reports} times`);
  }
});
