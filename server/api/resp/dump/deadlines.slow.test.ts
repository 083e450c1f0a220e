/** DUMP and RESTORE of hashes whose fields expire. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { finish } from "../execution/steps.ts";
import { Talker } from "../testing/talker.ts";
import { length, littleEndian, payloadOf, string } from "./payload.ts";

const OK = "+OK\r\n";
const END_MS = 4_102_444_800_000;
/** Real servers have dumped a hash whose `a` ends at END_MS, `b` never, and `c` 123 ms later. */
const DUMPS = {
  "a listpack of Redis 7.4":
    "GQDYwyy7AwAALCwAAAAJAIFhAgEB9ADYwyy7AwAACYFjAgMB9HvYwyy7AwAACYFiAgIBAAH/DADlEQwii1UX5g==",
  "a table of Redis 8.8": "GADYwyy7AwAAA0B8AWPAAwEBYcABAAFiwAIOAIgg+Cmof5tE",
  "Valkey 9.1": "FgMBYcABANjDLLsDAAABYsAC//////////8BY8ADe9jDLLsDAABQAEaUrWeaVgDu",
} as const;
/** The same hash as Redis 7.4 and 8.8 have restored it from here. */
const OWN_DUMP = atob("GADYwyy7AwAAAwEBYQExAAFiATJAfAFjATMMABzMJmWHhC0X");

async function dumpOf(talker: Talker, key: string): Promise<string> {
  return (await talker.command("DUMP", key)).replace(/^.*\r\n/u, "").slice(0, -2);
}

/** Takes the end of each field, or 0. */
function payloadWith(ends: readonly number[]): string {
  const fields = ends.map((endMs, at) => length(endMs) + string(`f${at}`) + string("v"));
  return finish(payloadOf("expiring-hash", [littleEndian(1, 8), length(ends.length), ...fields]));
}

test("the dump of each server is restored with its exact times, and dumped for Redis", async () => {
  const talker = new Talker();
  for (const [server, payload] of Object.entries(DUMPS)) {
    await talker.command("SET", "h", "another type");
    assert.equal(await talker.command("RESTORE", "h", "5000", atob(payload), "REPLACE"), OK);
    const ends = await talker.command("HPEXPIRETIME", "h", "FIELDS", "3", "a", "b", "c");
    assert.equal(ends, `*3\r\n:${END_MS}\r\n:-1\r\n:${END_MS + 123}\r\n`, server);
    assert.equal(await talker.command("PTTL", "h"), ":5000\r\n");
    assert.equal(await dumpOf(talker, "h"), OWN_DUMP);
  }
});

test("a hash whose deadlines are gone has the dump of one that never had any", async () => {
  const talker = new Talker();
  await talker.command("RESTORE", "h", "0", OWN_DUMP);
  await talker.command("HPERSIST", "h", "FIELDS", "2", "a", "c");
  const plain = [length(3), ...["a", "1", "b", "2", "c", "3"].map(string)];
  assert.equal(await dumpOf(talker, "h"), finish(payloadOf("hash", plain)));
});

test("a deadline on a later page is dumped, also by a script", async () => {
  const talker = new Talker();
  const ends = Array.from({ length: 3_000 }, (_, at) => (at === 999 ? END_MS : 0));
  await talker.command("RESTORE", "h", "0", payloadWith(ends));
  const script = "return redis.call('restore', KEYS[2], 0, redis.call('dump', KEYS[1]))";
  assert.equal(await talker.command("EVAL", script, "2", "h", "scripted"), OK);
  assert.equal(await talker.command("RESTORE", "copy", "0", await dumpOf(talker, "h")), OK);
  for (const key of ["scripted", "copy"]) {
    const found = await talker.command("HPEXPIRETIME", key, "FIELDS", "2", "f0", "f999");
    assert.equal(found, `*2\r\n:-1\r\n:${END_MS}\r\n`);
    assert.equal(await talker.command("HLEN", key), ":3000\r\n");
  }
});

test("fields that are past are left out, and a hash of only those just deletes", async () => {
  const talker = new Talker();
  const nowMs = talker.gateway.clocks.wallTimeMs;
  assert.equal(await talker.command("RESTORE", "h", "0", payloadWith([nowMs, nowMs + 1, 5])), OK);
  assert.equal(await talker.command("HKEYS", "h"), "*1\r\n$2\r\nf1\r\n");
  assert.match(await talker.command("RESTORE", "h", "0", payloadWith([5])), /^-BUSYKEY/u);
  assert.equal(await talker.command("RESTORE", "h", "9", payloadWith([5]), "REPLACE"), OK);
  assert.equal(await talker.command("EXISTS", "h"), ":0\r\n");
});

test("a time that is too far leaves the key as it is", async () => {
  const talker = new Talker();
  await talker.command("SET", "h", "old");
  assert.match(
    await talker.command("RESTORE", "h", "0", payloadWith([0, 2 ** 60]), "REPLACE"),
    /cannot store a hash with a field that expires/u,
  );
  assert.equal(await talker.command("GET", "h"), "$3\r\nold\r\n");
  assert.equal(await talker.command("RESTORE", "h", "0", payloadWith([0]), "REPLACE"), OK);
});
