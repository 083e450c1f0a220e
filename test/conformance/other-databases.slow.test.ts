/** `undo` and `diff` work in one database, and do not hide that others have changed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_14 } from "../../server/kv/testing/levels.ts";
import { storeAt } from "./served-level.ts";

test("undo refuses a revision that has changed several databases", async (context) => {
  const { redis, type, gateway } = await storeAt(context, LEVEL_14);
  for (const commands of [
    "SELECT 1; SET k v; MOVE k 0",
    "SELECT 0; MOVE k 15",
    "SET a 1; FLUSHALL",
    "SET a 1; SELECT 1; SADD s a; FLUSHALL",
  ]) {
    for (const command of commands.split("; ")) await redis.command(...command.split(" "));
    const { revision } = gateway.reader;
    for (const db of ["0", commands.includes("15") ? "15" : "1"]) {
      const { code, text } = await type("undo", `${revision}`, "--db", db);
      assert.match(text, /changed databases 0 and \d+, .*nothing changed/u, commands);
      assert.deepEqual([code, gateway.reader.revision], [1, revision]);
    }
  }
});

test("undo and diff name the other database of a write", async (context) => {
  const { kv, type } = await storeAt(context, LEVEL_14);
  const other = kv.database(1);
  await other.put("d", "x");
  const { revision } = await other.put("d", "y");
  await kv.database(2).put("later", "1");
  assert.match((await type("undo", `${revision}`)).text, /add --db 1$/mu);
  assert.match((await type("diff", `${revision - 1}`)).text, /^databases 1 and 2 .*--db/u);
  assert.match((await type("diff", "0", "d")).text, /^database 1 /u);
  assert.equal((await type("diff", `${revision - 1}`, "d", "--db", "1")).text, "- d\tx\n+ d\ty\n");
  assert.equal((await type("undo", `${revision}`, "--db", "1")).code, 0);
  assert.equal((await other.get("d"))?.value, "x");
});
