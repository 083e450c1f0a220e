/** Tests that cached heads keep the order of changes, for events and for waiting clients. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Talker } from "../../../server/api/resp/testing/talker.ts";

for (const steps of [31, 32]) {
  const script = `for i = 2, ${steps} do redis.call('rpush', 'a', 'A') end redis.call('rpush', 'b', 'B')`;

  test(`keyspace events have the order of ${steps} writes`, async () => {
    const writer = new Talker();
    const listener = new Talker(writer.gateway);
    await listener.command("SUBSCRIBE", "__keyevent@0__:rpush");
    await writer.command("EVAL", script, "0");
    assert.deepEqual(listener.sent.match(/^[ab]$/gmu), ["a", "b"]);
  });

  test(`blocked clients are served in the order of ${steps} writes`, async () => {
    const writer = new Talker();
    for (const key of ["a", "b"]) {
      const waiter = new Talker(writer.gateway, writer.accounts);
      await waiter.command("BLMOVE", key, "out", "LEFT", "RIGHT", "0");
    }
    await writer.command("EVAL", script, "0");
    const moved = await writer.command("LRANGE", "out", "0", "-1");
    assert.deepEqual(moved.match(/[AB]/gu), ["A", "B"]);
  });
}
