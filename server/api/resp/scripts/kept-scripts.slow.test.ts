import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { Talker } from "../testing/talker.ts";

const MIB = 1024 * 1024;

function liveBytes(): number {
  setFlagsFromString("--expose-gc");
  runInNewContext("gc")();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

test("A kept script does not keep the arguments of its calls in memory", async () => {
  const talker = new Talker();
  await talker.command("EVAL", "return 1", "0");
  const argument = "x".repeat(MIB / 2);
  const before = liveBytes();
  for (let number = 0; number < 60; number += 1) {
    const script = `return #ARGV[1] -- script number ${number}`;
    assert.equal(await talker.command("EVAL", script, "0", argument), `:${MIB / 2}\r\n`);
  }
  const keptBytes = liveBytes() - before;
  assert.ok(keptBytes < 15 * MIB, `${keptBytes} bytes are kept of 30 MiB of arguments`);
});
