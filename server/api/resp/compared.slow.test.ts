/**
 * Compares this store's replies with those of redis-server to the same commands, which were
 * recorded byte for byte (testdata/). The replies of 7.0 stay; later versions only add to them.
 */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { textOf } from "../../kv/index.ts";
import { encode, Talker } from "./testing/talker.ts";

/** The replies that are different on purpose. docs/redis.md#differences-from-redis explains why. */
const OTHERWISE: ReadonlyMap<string, string> = new Map([
  // Decimals are added exactly, while Redis uses floating-point numbers with 80 bits.
  ['["INCRBYFLOAT","f","5.0e3"]', "$6\r\n5005.6\r\n"],
  // This depends only on the value. In Redis it also depends on how the value was created.
  ['["OBJECT","ENCODING","app"]', "$6\r\nembstr\r\n"],
  // All writes are on other nodes before they are answered.
  ['["WAIT","0","0"]', ":2\r\n"],
  ['["WAITAOF","0","0","0"]', "*2\r\n:1\r\n:2\r\n"],
  // A client gets its own messages after the reply, so that none can be within one.
  [
    '["PUBLISH","news","own"]',
    ":2\r\n>3\r\n$7\r\nmessage\r\n$4\r\nnews\r\n$3\r\nown\r\n" +
      ">4\r\n$8\r\npmessage\r\n$2\r\nn*\r\n$4\r\nnews\r\n$3\r\nown\r\n",
  ],
  ['["SPUBLISH","shop","own"]', ":1\r\n>3\r\n$8\r\nsmessage\r\n$4\r\nshop\r\n$3\r\nown\r\n"],
]);

const TRANSCRIPTS: readonly string[] = [
  "redis-7.0.15.txt",
  "collections-7.0.15.txt",
  "streams-7.0.15.txt",
  "derived-7.0.15.txt",
  "scripts-7.0.15.txt",
  "added-7.2.11.txt",
  "fields-8.8.0.txt",
];

async function differencesIn(
  protocol: string,
  lines: readonly string[],
  database = 0,
): Promise<readonly string[]> {
  const talker = new Talker();
  if (protocol === "RESP3") await talker.command("HELLO", "3");
  const differences: string[] = [];
  if (database !== 0) await talker.command("SELECT", String(database));
  for (let at = 0; at + 1 < lines.length; at += 2) {
    const words: unknown = JSON.parse(lines[at] ?? "");
    assert.ok(Array.isArray(words));
    const reply = await talker.say(encode(words.map(String)));
    if (database !== 0 && /^(?:select|reset)$/iu.test(String(words[0]))) {
      await talker.command("SELECT", String(database));
    }
    const expected: unknown = OTHERWISE.get(lines[at] ?? "") ?? JSON.parse(lines[at + 1] ?? "");
    if (reply !== expected) {
      differences.push(`${lines[at]}: ${JSON.stringify(reply)}, Redis: ${lines[at + 1]}`);
    }
  }
  if (database !== 0) {
    const { withCollections } = talker.gateway.reader;
    withCollections.changesAfter(0, ({ key }) => differences.push(`in 0: ${textOf(key)}`) > 0);
  }
  return differences;
}

for (const name of TRANSCRIPTS) {
  const path = fileURLToPath(new URL(`testdata/${name}`, import.meta.url));
  for (const part of readFileSync(path, "utf8").split("## ").slice(1)) {
    const [protocol = "", ...lines] = part.split("\n");
    test(`replies are those of Redis, byte for byte: ${protocol}, ${name}`, async () => {
      assert.deepEqual(await differencesIn(protocol, lines), []);
    });
    if (protocol !== "RESP2") continue;
    test(`the replies are the same in database 9, and 0 stays empty: ${name}`, async () => {
      assert.deepEqual(await differencesIn(protocol, lines, 9), []);
    });
  }
}
