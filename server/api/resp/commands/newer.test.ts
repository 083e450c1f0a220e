/**
 * Tests commands that the recorded version of Redis does not have. The expected replies follow its
 * documentation.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Talker } from "../testing/talker.ts";

function start(): (line: string) => Promise<string> {
  const talker = new Talker();
  return (line) => talker.command(...line.split(/ +/u));
}

async function check(pairs: Readonly<Record<string, string>>): Promise<void> {
  const say = start();
  for (const [line, reply] of Object.entries(pairs)) {
    assert.equal(await say(line.trim()), `${reply}\r\n`, line);
  }
}

test("DELEX deletes a key that has this value, or another one", () =>
  check({
    "SET a 1": "+OK",
    "DELEX a IFEQ 2": ":0",
    "DELEX a IFNE 1": ":0",
    "DELEX a IFNE 2": ":1",
    "DELEX a IFNE 3": ":0",
    "SET b 1": "+OK",
    "DELEX b ifeq 1": ":1",
    "DELEX b IFEQ 1": ":0",
    "SET c 1": "+OK",
    "DELEX c": ":1",
    "DELEX c IFEQ": "-ERR wrong number of arguments for 'delex' command",
    "DELEX c IFDEQ 1": "-ERR Invalid condition. Use IFEQ or IFNE",
  }));

test("SET with IFNE writes unless the value is this one, and tells what was there", () =>
  check({
    "SET a 1 IFNE 1": "+OK",
    "SET a 2 IFNE 1": "$-1",
    "SET a 2 IFNE 1 GET": "$1\r\n1",
    "SET a 3 IFNE 2 GET EX 100": "$1\r\n1",
    "TTL a": ":100",
    "SET new 3 IFNE 2 GET": "$-1",
    "MGET a new": "*2\r\n$1\r\n3\r\n$1\r\n3",
    "SET a 3 IFNE 2 NX": "-ERR syntax error",
  }));

test("MSETEX writes all keys or none, and they end together", () =>
  check({
    "MSETEX 2 a 1 b 2 EX 100": ":1",
    "TTL a": ":100",
    "TTL b": ":100",
    "MSETEX 2 b 3 c 3 NX": ":0",
    "MSETEX 2 b 3 c 3 XX": ":0",
    "MSETEX 2 a 3 b 3 KEEPTTL XX": ":1",
    "TTL  a": ":100",
    "MGET a b c": "*3\r\n$1\r\n3\r\n$1\r\n3\r\n$-1",
    "MSETEX 1 a 1": ":1",
    "TTL a ": ":-1",
    "MSETEX 2 a 1": "-ERR wrong number of key-value pairs",
    "MSETEX 0 a 1": "-ERR invalid numkeys value",
    "MSETEX 1 a 1 IFEQ 1": "-ERR syntax error",
    "MSETEX 1 a 1 GET": "-ERR syntax error",
    "COMMAND GETKEYS MSETEX 2 a 1 b 2 EX 100": "*2\r\n$1\r\na\r\n$1\r\nb",
  }));
