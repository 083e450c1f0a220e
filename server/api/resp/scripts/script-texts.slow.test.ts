import assert from "node:assert/strict";
import { test } from "node:test";
import { Talker } from "../testing/talker.ts";
import { ScriptTexts } from "./script-texts.ts";

const MIB = 1024 * 1024;

test("The scripts of EVAL push out each other, and no loaded script", () => {
  const texts = new ScriptTexts();
  const evaluated = texts.add("evaluated");
  const loaded = texts.load("loaded");
  texts.add("loaded");
  texts.add("both");
  const both = texts.load("both");
  for (let number = 0; number < 5_000; number += 1) texts.add(`return ${number}`);
  assert.deepEqual(
    [evaluated, loaded, both].map((sha) => texts.find(sha)),
    [undefined, "loaded", "both"],
  );
  assert.equal(texts.size, 5_002);
});

test("Beyond 16 MiB, the loaded script that was not used for longest is forgotten", () => {
  const texts = new ScriptTexts();
  const [used = "", unused = ""] = ["a", "b"].map((letter) => texts.load(letter.repeat(6 * MIB)));
  texts.find(used);
  const newest = texts.load("c".repeat(6 * MIB));
  assert.deepEqual(
    [used, unused, newest].map((sha) => texts.has(sha)),
    [true, false, true],
  );
});

test("The leader keeps a script that was loaded at another node", async () => {
  const loader = new Talker();
  const [, sha = ""] = (await loader.command("SCRIPT", "LOAD", "return 7")).split("\r\n");
  const other = new Talker(loader.gateway);
  // The leader keeps a text before it looks at its first line, so Lua need not compile these.
  for (let number = 0; number < 17; number += 1) {
    assert.match(await other.command("EVAL", `#!${number}\n`.padEnd(MIB), "0"), /^-ERR .*engine/u);
  }
  assert.equal(await other.command("EVALSHA", sha, "0"), ":7\r\n");
});
