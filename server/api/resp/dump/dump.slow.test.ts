import assert from "node:assert/strict";
import { test } from "node:test";
import { STREAM_LIMITS } from "../../../../clients/rdb/index.ts";
import { finish } from "../execution/steps.ts";
import { Talker } from "../testing/talker.ts";
import { length, payloadOf, string } from "./payload.ts";

const OK = "+OK\r\n";
/** How each key is made, and how it is read. */
const VALUES: Readonly<
  Record<string, readonly [makes: readonly string[], reads: readonly string[]]>
> = {
  string: [["SET K \xff"], ["GET K"]],
  hash: [["HSET K a 1 \xfe 2"], ["HGETALL K"]],
  list: [["RPUSH K a b a"], ["LRANGE K 0 -1"]],
  set: [["SADD K a b"], ["SMEMBERS K"]],
  zset: [["ZADD K -inf a 0.1 b"], ["ZRANGE K 0 -1 WITHSCORES"]],
  stream: [
    [
      "XADD K 5-9 a 1",
      "XADD K 6-1 b 2",
      "XADD K 7-1 c 3",
      "XGROUP CREATE K g 0",
      "XREADGROUP GROUP g ann STREAMS K >",
      "XACK K g 6-1",
      // The deleted entry stays pending.
      "XDEL K 7-1",
    ],
    ["XRANGE K - +", "XINFO STREAM K", "XINFO GROUPS K", "XPENDING K g - + 9"],
  ],
  empty: [["XGROUP CREATE K g $ MKSTREAM"], ["XINFO STREAM K", "XINFO GROUPS K"]],
};

async function filled() {
  const talker = new Talker();
  const say = async (lines: readonly string[], key: string): Promise<string> => {
    let replies = "";
    for (const line of lines)
      replies += await talker.command(
        ...line.split(" ").map((word) => (word === "K" ? key : word)),
      );
    return replies;
  };
  for (const [key, [makes]] of Object.entries(VALUES)) await say(makes, key);
  const dump = async (key: string) =>
    (await talker.command("DUMP", key)).replace(/^.*\r\n/u, "").slice(0, -2);
  return { talker, say, dump };
}

test("a key of each type replaces one of every type, with its expiry", async () => {
  const { talker, say, dump } = await filled();
  for (const [key, [, reads]] of Object.entries(VALUES)) {
    for (const other of Object.keys(VALUES)) {
      assert.equal(await talker.command("RESTORE", "copy", "0", await dump(other), "REPLACE"), OK);
      assert.equal(await talker.command("PTTL", "copy"), ":-1\r\n");
      assert.equal(await talker.command("RESTORE", "copy", "5000", await dump(key), "REPLACE"), OK);
      assert.equal(await say(reads, "copy"), await say(reads, key), `${key} over ${other}`);
      assert.equal(await talker.command("PTTL", "copy"), ":5000\r\n");
    }
  }
});

test("RESTORE keeps an existing key, and a time in the past only deletes", async () => {
  const { talker, dump } = await filled();
  const payload = await dump("list");
  assert.match(await talker.command("RESTORE", "hash", "0", payload), /^-BUSYKEY/u);
  assert.match(await talker.command("RESTORE", "hash", "0", "damaged"), /^-BUSYKEY/u);
  assert.match(await talker.command("RESTORE", "absent", "0", "damaged"), /checksum are wrong/u);
  assert.equal(await talker.command("HLEN", "hash"), ":2\r\n");
  assert.equal(
    await talker.command("RESTORE", "hash", "1", payload, "ABSTTL", "REPLACE", "FREQ", "3"),
    OK,
  );
  assert.equal(await talker.command("DUMP", "hash"), "$-1\r\n");
});

test("DUMP and RESTORE work in a transaction and in a script", async () => {
  const { talker, say, dump } = await filled();
  const [, reads = []] = VALUES["stream"] ?? [];
  const script = "return redis.call('restore', KEYS[2], 0, redis.call('dump', KEYS[1]), 'replace')";
  assert.equal(await talker.command("EVAL", script, "2", "stream", "hash"), OK);
  const payload = await dump("stream");
  await talker.command("MULTI");
  await talker.command("RESTORE", "set", "0", payload, "REPLACE");
  await talker.command("XLEN", "set");
  assert.equal(await talker.command("EXEC"), `*2\r\n${OK}:2\r\n`);
  for (const key of ["hash", "set"])
    assert.equal(await say(reads, key), await say(reads, "stream"));
});

test("a payload that is wrong or beyond a limit is refused, and the key stays", async () => {
  const { talker, dump } = await filled();
  const stream = (await dump("stream")).slice(1, -10);
  const long = "g".repeat(STREAM_LIMITS.nameBytesMax + 1);
  assert.match(await talker.command("XGROUP", "CREATE", "stream", long, "0"), /^-ERR/u);
  assert.equal(await talker.command("XGROUP", "CREATE", "stream", long.slice(1), "0"), OK);
  const packedHuge = `\xc3${length(2 ** 23)}${length(2 ** 29)}`;
  for (const [payload, error] of [
    ["short", /checksum are wrong/u],
    [(await dump("list")).replace("b", "c"), /checksum are wrong/u],
    [finish(payloadOf("list", [length(0)])), /Bad data format/u],
    [finish(payloadOf("list", [length(2 ** 40), string("a")])), /Bad data format/u],
    [finish(payloadOf("string", [string("a"), "more"])), /Bad data format/u],
    [
      finish(payloadOf("sorted-set", [length(1), string("a"), "\xff".repeat(8)])),
      /Bad data format/u,
    ],
    [finish(payloadOf("string", [packedHuge])), /too large/u],
    [finish(payloadOf("stream", [stream.replace(string("g"), string(long))])), /cannot store/u],
  ] as const) {
    assert.match(await talker.command("RESTORE", "string", "0", payload, "REPLACE"), error);
  }
  assert.equal(await talker.command("GET", "string"), "$1\r\n\xff\r\n");
});

test("a stream with any changed byte is restored whole, or refused", async () => {
  const { talker, dump } = await filled();
  const stream = (await dump("stream")).slice(1, -10);
  for (let at = 0; at < stream.length; at += 1) {
    const changed =
      stream.slice(0, at) +
      String.fromCharCode(stream.charCodeAt(at) ^ (1 << (at % 8))) +
      stream.slice(at + 1);
    const reply = await talker.command(
      "RESTORE",
      `copy${at}`,
      "0",
      finish(payloadOf("stream", [changed])),
    );
    if (reply !== OK) assert.match(reply, /Bad data format|too large/u);
    assert.equal(
      await talker.command("XLEN", `copy${at}`),
      reply === OK ? ":2\r\n" : ":0\r\n",
      `at ${at}`,
    );
  }
});

test("a payload with a template and without a checksum is restored, as a replica gets it", async () => {
  const { talker } = await filled();
  const restore = (value: string) =>
    talker.command("RESTORE", "h", "0", `${value}\x0f${"\0".repeat(9)}`);
  // Only a snapshot has numbered templates.
  assert.match(await restore("\x20\0\x01v"), /Bad data format/u);
  assert.equal(await restore("\x1f\x01\x01\x01a\x01v"), OK);
  assert.equal(await talker.command("HGET", "h", "a"), "$1\r\nv\r\n");
});

test("a group of a stream of Redis 6 gets the count of read entries that Redis 7 derives", async () => {
  const { talker } = await filled();
  for (const id of ["2-0", "3-0", "4-0"]) await talker.command("XADD", "new", id, "a", "b");
  const dumped = (await talker.command("DUMP", "new")).replace(/^.*\r\n/u, "");
  // The counts of Redis 7 follow the entries, the length and the last id.
  const entries = dumped.slice(1, dumped.indexOf("\xff\x03\x04\0") + 4);
  const groups = [1, 2, 3, 4].map((ms) => `${string(`g${ms}`)}${length(ms)}\0\0\0`);
  const payload = `\x0f${entries}\x04${groups.join("")}\x09${"\0".repeat(9)}`;
  assert.equal(await talker.command("RESTORE", "old", "0", payload), OK);
  const shown = await talker.command("XINFO", "GROUPS", "old");
  assert.deepEqual(shown.match(/(?<=entries-read\r\n)\S+/gu), [":0", ":1", "$-1", ":3"]);
});

test("a payload may be longer than a value", async () => {
  const { talker } = await filled();
  const items = [length(3), ...["a", "b", "c"].map((letter) => string(letter.repeat(900_000)))];
  assert.equal(await talker.command("RESTORE", "long", "0", finish(payloadOf("list", items))), OK);
  const value = finish(payloadOf("string", [string("a".repeat(2_000_000))]));
  assert.match(
    await talker.command("RESTORE", "longer", "0", value),
    /cannot store a string of more/u,
  );
});

test("A stream with a size that Redis 8.8 encodes anew has that form, and that version", async () => {
  const talker = new Talker();
  for (const [size, behind, version] of [
    [16_377, "\x7f\xfe", 10],
    [16_378, "\x7f\xff", 14],
    [16_379, "\x01\x80\x80", 10],
  ] as const) {
    for (const entry of [
      ["f", "x".repeat(size)],
      ["x".repeat(size), "v"],
    ]) {
      await talker.command("DEL", "s", "copy");
      await talker.command("XADD", "s", "1", ...entry);
      const reply = await talker.command("DUMP", "s");
      const payload = reply.slice(reply.indexOf("\n") + 1, -2);
      assert.ok(payload.includes("x".repeat(size) + behind), `${size}`);
      assert.equal(payload.charCodeAt(payload.length - 10), version);
      assert.equal(await talker.command("RESTORE", "copy", "0", payload), "+OK\r\n");
      const read = (key: string) => talker.command("XRANGE", key, "-", "+");
      assert.equal(await read("copy"), await read("s"));
    }
  }
});
