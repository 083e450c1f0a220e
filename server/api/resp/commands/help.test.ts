import assert from "node:assert/strict";
import { test } from "node:test";
import { Talker } from "../testing/talker.ts";

test("each command that refers to its HELP has one, which lists subcommands that exist", async () => {
  const talker = new Talker();
  const names =
    "ACL CLIENT COMMAND CONFIG MEMORY OBJECT PUBSUB SCRIPT SENTINEL SLOWLOG XGROUP XINFO";
  for (const name of names.split(" ")) {
    assert.match(await talker.command(name, "other", "k"), /Try \w+ HELP/u, name);
    assert.match(await talker.command(name, "help", "k"), /arguments for '\w+\|help'/u, name);
    const listed = (await talker.command(name, "help")).match(/(?<=\+)[A-Z-]+(?=\r)/gu) ?? [];
    assert.ok(listed.length > 1, name);
    for (const one of listed) {
      assert.doesNotMatch(await talker.command(name, one, "k"), /unknown subcommand '/u, one);
    }
  }
});
