import assert from "node:assert/strict";
import { test } from "node:test";
import { encode, Talker } from "../testing/talker.ts";

const KEYS = Array.from({ length: 2_001 }, (_, at) => `k${at}`);
const multi = (name: string): string =>
  [["MULTI"], ...KEYS.map((key) => [name, key]), ["EXEC"]].map(encode).join("");

test("commands, transactions and watches have the budget", async () => {
  const talker = new Talker();
  assert.equal(await talker.command("WATCH", ...KEYS), "+OK\r\n");
  assert.match(await talker.say(multi("INCR")), /\*2001\r\n:1\r\n/u);
  assert.equal(await talker.command("DEL", ...KEYS), ":2001\r\n");
});

test("a command beyond the budget is refused with its size, and the connection goes on", async () => {
  const talker = new Talker();
  const value = Buffer.from(`$1000000\r\n${"x".repeat(1_000_000)}\r\n`);
  talker.connection.receive(Buffer.from("*42\r\n$5\r\nRPUSH\r\n$1\r\nk\r\n"));
  for (let left = 39; left > 0; left -= 1) talker.connection.receive(value);
  assert.equal(talker.memory.bytes, 0);
  assert.match(
    await talker.say(value),
    /40000006 bytes, and the limit is 33554432.*command-bytes/u,
  );
  const many = `*700000\r\n${"$1\r\nx\r\n".repeat(700_000)}`;
  assert.match(
    await talker.say(many),
    /700000 arguments, and the limit is 600016.*command-elements/u,
  );
  assert.equal(await talker.command("EXISTS", "k"), ":0\r\n");
});

test("an oversized argument is skipped, also in a pipeline and a transaction", async () => {
  const talker = new Talker();
  const oversized = ["SET", "k", "x".repeat(1024 * 1024 + 1), "EX", "60"];
  const refusal = "-ERR a value has 1048577 bytes, and the limit is 1048576; .*value=N.*\r\n";
  const pipeline = [["SET", "k", "old"], oversized, ["GET", "k"]].map(encode).join("");
  assert.match(await talker.say(pipeline), new RegExp(`^\\+OK\r\n${refusal}\\$3\r\nold\r\n$`, "u"));
  const transaction = [["MULTI"], ["DEL", "k"], oversized, ["EXEC"]].map(encode).join("");
  assert.match(await talker.say(transaction), new RegExp(`QUEUED\r\n${refusal}-EXECABORT`, "u"));
  assert.equal(await talker.command("GET", "k"), "$3\r\nold\r\n");
});

test("a large command is compiled as long work, after the earlier commands", async (context) => {
  const talker = Talker.withLimits({ longWorkArguments: 100 });
  const { mock } = context.mock.method(talker.gateway, "doLongWork");
  const commands = [
    ["RPUSH", "k", "a"],
    ["RPUSH", "k", ...KEYS.slice(1_800)],
    ["LLEN", "k"],
  ];
  assert.equal(await talker.say(commands.map(encode).join("")), ":1\r\n:202\r\n:202\r\n");
  assert.equal(mock.callCount(), 1);
  assert.equal(talker.memory.bytes, 0);
});

test("an edit beyond the limit on values names the limit, and how to raise it", async () => {
  const most = 1024 * 1024;
  const talker = new Talker();
  await talker.command("SET", "full", "x".repeat(most));
  const edits = [
    ["APPEND", "full", "x"],
    ["SETRANGE", "k", `${most}`, "x"],
    ["SETBIT", "k", `${8 * most}`, "1"],
    ["BITFIELD", "k", "SET", "u8", `${8 * most}`, "1"],
  ];
  const refusal = `^-ERR string exceeds maximum allowed size .* is ${most}\\. .*raft-kv settings value=N`;
  for (const edit of edits) {
    assert.match(await talker.command(...edit), new RegExp(refusal, "u"));
  }
});
