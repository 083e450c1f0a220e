import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { latin1Of } from "../encoding/bytes.ts";
import { fileParts } from "./file.ts";
import { MORE, RdbError, Source } from "./source.ts";

/** testing/save.sh has made these files with real servers. */
const SERVERS = [
  "redis-5.0",
  "redis-6.2",
  "redis-6.2-large",
  "redis-7.0",
  "redis-8.8",
  "redis-8.8-large",
  "valkey-9.1",
];
const LAST = "18446744073709551615-18446744073709551614";

function saved(name: string): Buffer {
  return gunzipSync(readFileSync(`clients/rdb/testing/${name}.rdb.gz`));
}

/** Returns each key of a database as lines. */
function decode(file: Uint8Array, database: number, chunkBytes = file.length) {
  const source = new Source(1_000_000);
  const keys: Record<string, string[]> = {};
  let lines: string[] = [];
  let at: number = 0;
  let isSorted: boolean = false;
  for (const part of fileParts(source)) {
    if (part === MORE) {
      if (at >= file.length) throw new RdbError("incomplete");
      source.add(file.subarray(at, at + chunkBytes));
      at += chunkBytes;
    } else if (part === "end") {
      if (isSorted) lines.sort((one, other) => (one < other ? -1 : 1));
    } else if (part.part === "key") {
      lines = part.endsAtMs === undefined ? [] : [`until ${part.endsAtMs}`];
      isSorted = part.kind !== "list" && part.kind !== "stream" && part.kind !== "string";
      if (part.database === database) keys[`${part.kind} ${latin1Of(part.key)}`] = lines;
    } else if (part.part === "string") lines.push(latin1Of(part.value));
    else if (part.part === "element") {
      const until = part.endsAtMs === undefined ? "" : ` until ${part.endsAtMs}`;
      lines.push(`${part.name}|${part.value}|${part.score}${until}`);
    } else lines.push(Object.values(part).join(" "));
  }
  return keys;
}

function expectedOf(server: string): Record<string, readonly string[]> {
  // Redis 7 began to count what was added, deleted and read.
  const isOld = /^redis-[56]/u.test(server);
  const numbers = "0 12 13 127 128 -1 -4096 4095 4096 -32768 8388607 -8388609 2147483648";
  const sizes = [63, 64, 125, 126, 254, 4095, 4096, 16377, 16378, 16379, 20000];
  return {
    "string text": ["until 4102444800000", "\xff\x00a"],
    "string int8": ["-5"],
    "string int16": ["300"],
    "string int32": ["-70000"],
    "string packed": ["abc".repeat(100)],
    "list numbers": `${numbers} -9223372036854775808 007 `.split(" ").map((item) => `|${item}|0`),
    "list sizes": sizes.map((size) => `|${"x".repeat(size)}|0`),
    "set integers": ["-2||0", "1||0", "4294967296||0"],
    "set set": ["3||0", "a||0", "\xfe||0"],
    "hash hash": ["a|1|0", "\xfe||0"],
    "sorted-set scores": ["a||0.1", "b||3", "c||1e+300", "high||Infinity", "low||-Infinity"],
    "stream stream": [
      "entry 1-1 a,1,b,2",
      "entry 1-2 a,3,b,4",
      "entry 2-0 other,\xfe",
      `entry ${LAST} a,5,b,6`,
      `state ${LAST} ${isOld ? "0-0 4" : "3-0 5"}`,
      "group workers 1-2 ",
      "consumer workers ann",
      "pending workers ann 1-1 1700000000001 1",
      "consumer workers bob",
      "pending workers bob 1-2 1700000000000 7",
    ],
    "stream empty": ["state 0-0 0-0 0", `group waiting 0-0 ${isOld ? 0 : ""}`],
  };
}

for (const server of SERVERS) {
  test(`every type is read from a snapshot, however it is cut: ${server}`, () => {
    for (const chunkBytes of [1, 100, 1_000_000]) {
      assert.deepEqual(decode(saved(server), 0, chunkBytes), expectedOf(server));
    }
    assert.deepEqual(decode(saved(server), 3), { "string text": ["three"] });
  });
}

test("what only newer servers have is read, or named and passed over", () => {
  for (const server of ["redis-8.8", "redis-8.8-large"]) {
    const keys = decode(saved(server), 5, 1);
    assert.deepEqual(keys["undefined array"], ["unsupported an array"]);
    assert.deepEqual(keys["undefined vectors"], ["unsupported a value of a module"]);
    assert.match(keys["stream once"]?.[0] ?? "", /^entry \d+-0 a,1$/u);
    assert.deepEqual(keys["stream returned"]?.slice(-2), [
      "consumer workers ",
      "pending workers  1-1 0 1",
    ]);
  }
});

test("a field has its time in the snapshots of Redis and Valkey", () => {
  for (const server of ["redis-8.8", "redis-8.8-large", "valkey-9.1"]) {
    const keys = decode(saved(server), 5, 1);
    assert.deepEqual(keys["hash expiring"], ["a|1|0 until 4102444800000", "b|2|0"], server);
    assert.deepEqual(keys["hash persisted"], ["a|1|0"], server);
  }
});

test("the release candidates of Redis 7.4 are read, and a field with a wrong time is refused", () => {
  const file = (body: string, header = "REDIS0012") =>
    Buffer.from(`${header}${body}\xff${"\0".repeat(8)}`, "latin1");
  const packed = (time: string) => {
    const size = String.fromCharCode(13 + time.length);
    return `\x17\x01h${size}${size}\0\0\0\x03\0\x81a\x02\x81v\x02${time}\xff`;
  };
  for (const body of ["\x16\x01h\x01\x09\x01a\x01v", packed("\x09\x01")]) {
    assert.deepEqual(decode(file(body), 0, 1), { "hash h": ["a|v|0 until 9"] });
  }
  for (const wrong of [
    file(packed("")),
    file(packed("\x81x\x02")),
    file(packed("\xdf\xfe\x02")),
    file(`\x16\x01h\x01\x01a\x01v\xfe${"\xff".repeat(7)}`, "VALKEY080"),
  ]) {
    assert.throws(() => decode(wrong, 0), /damaged/u);
  }
});

test("hashes with templates are read, and the notes of modules on a key are passed over", () => {
  const names = "\x02\x01a\x02bc";
  const packedNames = "\x0e\x0e\0\0\0\x02\0\x81a\x02\x82bc\x03\xff";
  // The number of the template is 7.
  const packed = "\x0e\x0e\0\0\0\x03\0\x07\x01\x05\x01\x81x\x02\xff";
  const plain = "\xc0\x05\x01x";
  const file = (body: string) =>
    Buffer.from(`REDIS0015\xf2\x07${names}${body}\xff${"\0".repeat(8)}`, "latin1");
  const expected = { "hash h": ["a|5|0", "bc|x|0"] };
  for (const body of [
    `\x1d\x01h\0${packedNames}${packed}`,
    `\x1d\x01h\x01${names}${packed}`,
    `\x1e\x01h${packed}`,
    `\x1f\x01h\0${packedNames}${plain}`,
    `\x1f\x01h\x01${names}${plain}`,
    `\x20\x01h\x07${plain}`,
    `\xf3\x01name\x02\x09\x05\x02xy\0\x20\x01h\x07${plain}`,
  ]) {
    assert.deepEqual(decode(file(body), 0, 1), expected, JSON.stringify(body));
  }
  for (const body of [
    `\x20\x01h\x08${plain}`,
    `\x1f\x01h\x02${names}${plain}`,
    "\x1f\x01h\x01\0",
    `\x1d\x01h\x01\x01\x01a${packed}`,
    `\x1d\x01h\x01\x03\x01a\x01b\x01c${packed}`,
  ]) {
    assert.throws(() => decode(file(body), 0), /damaged/u, JSON.stringify(body));
  }
});

test("a snapshot with a changed byte is refused, and causes no other error", () => {
  for (const server of ["redis-6.2", "redis-8.8"]) {
    const file = saved(server);
    // Files of old versions have no checksum, so the version stays.
    for (let at = 9; at < file.length; at += 23) {
      const changed = Buffer.from(file).fill((file[at] ?? 0) ^ (1 << (at % 8)), at, at + 1);
      assert.throws(() => decode(changed, 0), RdbError, `${server} at ${at}`);
    }
  }
});

test("the notes of Redis Enterprise are passed over, also between an expiry and its key", () => {
  const note = "\x6b\x40\x50";
  const body = `${note}\0\x01a\x03one\xfd\x01\0\0\0${note}\0\x01b\x03two`;
  const file = Buffer.from(`REDIS0011${body}\xff${"\0".repeat(8)}`, "latin1");
  const keys = { "string a": ["one"], "string b": ["until 1000", "two"] };
  for (const chunkBytes of [1, file.length]) assert.deepEqual(decode(file, 0, chunkBytes), keys);
});
