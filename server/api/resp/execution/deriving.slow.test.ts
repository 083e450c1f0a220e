import assert from "node:assert/strict";
import { test } from "node:test";
import { TOO_MUCH_TO_READ } from "../action.ts";
import { Talker } from "../testing/talker.ts";

test("pipelined additions to a HyperLogLog are one revision", async () => {
  const client = new Talker();
  const before = client.gateway.reader.revision;
  assert.equal(await client.say("PFADD a 1\r\nPFADD a 2\r\nPFADD a 1\r\n"), ":1\r\n:1\r\n:0\r\n");
  assert.equal(client.gateway.reader.revision, before + 1);
});

test("a SORT whose patterns read too much is refused, and stores nothing", async () => {
  const client = Talker.withLimits({ keptBytesMax: 16_000_000 });
  await client.command("SET", "large:1", "1".repeat(1_000_000));
  await client.command("RPUSH", "ids", ...Array.from({ length: 100 }, () => "1"));
  for (const option of ["BY", "GET"]) {
    const words = ["SORT", "ids", "ALPHA", option, "large:*"];
    assert.equal(await client.command(...words), `-${TOO_MUCH_TO_READ}\r\n`);
    assert.match(await client.command(...words, "STORE", "to"), /^-ERR .*too much/u);
  }
  assert.equal(await client.command("EXISTS", "to"), ":0\r\n");
});

test("a slow command at the leader is done if its reply says so, and only then", async () => {
  const outcomes = new Set<boolean>();
  for (const workMs of [0, 60, 400, 6_000]) {
    for (const line of ["PFADD to a", "PFMERGE to", "SORT from STORE to"]) {
      const client = new Talker();
      await client.command("RPUSH", "from", "1");
      client.gateway.workMs = workMs;
      const isDone = !(await client.say(`${line}\r\n`)).startsWith("-");
      const which = `${line} in ${workMs} ms`;
      assert.equal(await client.command("EXISTS", "to"), `:${Number(isDone)}\r\n`, which);
      if (workMs < 1_000) assert.ok(isDone, which);
      outcomes.add(isDone);
    }
  }
  assert.equal(outcomes.size, 2);
});
