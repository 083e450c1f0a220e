/** A command that would ignore one of its options is refused, before anything is sent. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { commandLine } from "../testing/command-line.ts";
import { EXIT } from "./context.ts";

for (const [line, advice] of [
  ["queue q --pause --group a --group b", /--group is given twice/u],
  ["queue q --cancel --group=a --group=b", /--group is given twice/u],
  ["queue q --unschedule a --unschedule b", /--unschedule is given twice/u],
  ["--db 1 export --db 2", /--db is given twice/u],
  ["put k v --ttl 1d --ttl 1s", /--ttl is given twice/u],
  ["backup --to here --to there", /--to is given twice/u],
  ["del a/ --prefix --if-revision 7", /condition .* one key/u],
  ["del --all --if-exists", /condition .* one key/u],
  ["queue q --cancel --group a --dead-letter failed", /give their queue as KEY/u],
  ["token revoke 1 --ttl 1d", /token revoke has no option --ttl/u],
  ["token revoke 1 --allow write:a/", /token revoke has no option --allow/u],
  ["token limit 1 --max-requests 5 --ttl 1h", /token limit has no option --ttl/u],
  ["token limit 1 --off --role staff", /token limit has no option --role/u],
  ["token list --admin", /token list has no option --admin/u],
] as const) {
  test(`raft-kv ${line} is refused`, async () => {
    const { run, cluster } = commandLine();
    const [code, , complaint] = await run(line);
    assert.match(complaint, advice);
    assert.deepEqual([code, cluster.seen], [EXIT.usage, []]);
  });
}

test("A command line overrides the common options of an alias", async () => {
  const { run } = commandLine();
  const line = "-o json --timeout 1s put a 1 -o text --timeout 9s";
  assert.deepEqual(await run(line), [EXIT.ok, "revision 1\n", ""]);
});
