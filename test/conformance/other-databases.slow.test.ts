/** `undo` and `diff` cover database 0, and do not hide that others have changed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_14 } from "../../server/kv/testing/levels.ts";
import { storeAt } from "./served-level.ts";

test("undo refuses a revision that has changed several databases", async (context) => {
  const { kv, redis, type, gateway } = await storeAt(context, LEVEL_14);
  for (const commands of [
    "SELECT 1; SET k v; MOVE k 0",
    "SELECT 0; MOVE k 15",
    "SET a 1; FLUSHALL",
    "FLUSHALL; SET a 1; SELECT 1; SADD s a; FLUSHALL",
  ]) {
    for (const command of commands.split("; ")) await redis.command(...command.split(" "));
    const { revision } = gateway.reader;
    for (const later of [false, true]) {
      if (later) await kv.database(commands.includes("15") ? 15 : 1).put("later", "1");
      const before = gateway.reader.revision;
      const { code, text } = await type("undo", `${revision}`);
      assert.match(text, /changed databases? 15?\b.*nothing changed/u, commands);
      assert.deepEqual([code, gateway.reader.revision], [1, before]);
    }
  }
});

test("undo and diff name the other database of a write", async (context) => {
  const { kv, type } = await storeAt(context, LEVEL_14);
  const other = kv.database(1);
  await other.put("d", "x");
  const { revision } = await other.put("d", "y");
  await kv.database(2).put("later", "1");
  assert.match((await type("undo", `${revision}`)).text, /changed database 1, but/u);
  assert.match((await type("diff", `${revision - 1}`)).text, /databases 1, 2 also changed/u);
  assert.match((await type("diff", "0", "d")).text, /database 1 also changed/u);
  const own = await kv.put("own", "1");
  assert.equal((await type("diff", `${own.revision - 1}`)).text, "+ own\t1\n");
  await other.put("d", "z");
  assert.equal((await type("undo", `${own.revision}`)).code, 0);
  assert.equal(await kv.get("own"), undefined);
});
