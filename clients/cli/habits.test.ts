import assert from "node:assert/strict";
import { test } from "node:test";
import { commandLine } from "../testing/command-line.ts";
import { EXIT } from "./context.ts";

test("what people know from other stores is refused with the right way", async () => {
  const { run, cluster } = commandLine();
  for (const [typed, meant] of [
    ["set a 1", "use raft-kv put KEY VALUE"],
    ["SET a 1", "use raft-kv put KEY VALUE"],
    ["GET a", "use raft-kv get"],
    ["incr hits", '"op":"add"'],
    ["keys a", "use raft-kv list PREFIX --keys"],
    ["delete a", "use raft-kv del KEY"],
    ["endpoint status", "use raft-kv status"],
    ["pt a 1", "use raft-kv put"],
    ["kv get a", "without kv before it"],
    ["put a hello world", "usage: raft-kv put KEY 'VALUE WITH SPACES'"],
    ["txn -i", "use shell, and then type `begin`"],
    ["del a --rev 3", "use --if-revision N"],
    ["nonsense", "see raft-kv --help"],
    ["get a --prefix", "use list PREFIX"],
    ["get a -recurse", "use list PREFIX"],
    ["get a --endpoints=n1:8001", "use --endpoint HOST:PORT"],
    ["get a -w json", "use --output json"],
    ["put a 1 --jsn", "use --json"],
    ["put temperature -5", "put has no option -5: use put KEY -- VALUE for a negative number"],
    ["put temperature -0.5 --ttl 5s", "use put KEY -- VALUE for a negative number"],
    ["list -n 1", "list has no option -n: use list PREFIX --limit N"],
    [
      "txn {}x",
      "this is not JSON; to type a transaction line by line, use shell, and then type `begin`",
    ],
    ["get a --nonsense", "see raft-kv get --help"],
    ["put a 1 -ttl 5s", "put has no option -ttl: use --ttl"],
    ["put a 1 -ttl=5s", "use --ttl"],
    ["get a -output json", "get has no option -output: use --output"],
    ["get a -endpoint n1:8001", "use --endpoint"],
    ["list -limit 3", "use --limit"],
    ["get a -ttl 5s", "see raft-kv get --help"],
    ["lock a ./backup.sh -all", "use lock NAME -- PROGRAM"],
    ["put a 1 EX 30", "usage: raft-kv put KEY VALUE --ttl 30s"],
    ["put a 1 -cas=0", "use --if-revision N"],
    ["import users.ndjson", "usage: raft-kv import < users.ndjson"],
    ["lock a ./backup.sh --all", "use lock NAME -- PROGRAM"],
    ["snapshot restore today.backup", "use raft-kv server --restore FILE"],
    ["snapshot status today.backup", "use raft-kv verify FILE"],
    ["snapshot inspect today.backup", "use raft-kv verify FILE"],
    ["snapshot save today.backup", "use raft-kv backup FILE"],
    ["snapshot today.backup", "raft-kv server --restore FILE to restore"],
    ["backup restore today.backup", "usage: raft-kv server --restore FILE"],
    ["watch foo --rev=7", "use watch KEY --key --from N-1"],
    ["--endpoints=h:1 get foo", "use --endpoint HOST:PORT"],
    ["auth enable", "use raft-kv settings tokens=on"],
    ["acl token list", "use raft-kv token list"],
    ["kv export", "use raft-kv export PREFIX"],
    ["kv delete -recurse a", "use raft-kv del KEY"],
    ["del -recurse a", "use del PREFIX --prefix"],
    ["lease grant 30", "POST /v1/leases"],
    ["put k", "`put KEY -` reads standard input"],
    ["put a 1 PX 30", "usage: raft-kv put KEY VALUE --ttl 500ms"],
    ["operator raft remove-peer -id 3", "use raft-kv member remove ID"],
    ["role add staff", "usage: raft-kv role NAME --allow"],
    ["flushall", "use raft-kv del --all"],
    ["del", "del --all"],
    ["del a --all", "del --all"],
    ["txn @changes.json", "txn < changes.json"],
  ] as const) {
    const [code, output, said] = await run(typed);
    assert.deepEqual([code, output], [EXIT.usage, ""], typed);
    assert.ok(said.includes(meant), `${typed}: ${said}`);
  }
  assert.equal(cluster.seen.length, 0);
});

test("options may stand in front of the command, too", async () => {
  const { run, cluster } = commandLine();
  await run("put a one");
  cluster.seen.length = 0;
  for (const typed of [
    "-e n2:8002 -o json get a",
    "--endpoint=n2:8002 --output json get a",
    "-e n2:8002 get a -o json",
  ]) {
    const [code, output] = await run(typed);
    assert.deepEqual([code, JSON.parse(output).value], [EXIT.ok, "one"], typed);
    assert.equal(cluster.seen.splice(0)[0]?.endpoint, "http://n2:8002");
  }
});

test("who calls where nobody listens hears of it at once, and is served when somebody does", async () => {
  const { run, cluster } = commandLine({ env: { RAFT_KV_ENDPOINTS: "n1:8001,n2:8002" } });
  let refused = 0;
  cluster.fault = () => {
    refused += 1;
    return refused <= 6 ? "refused" : undefined;
  };
  const told = "no node listens at http://n1:8001, http://n2:8002; trying again\n";
  assert.deepEqual(await run("put a 1"), [EXIT.ok, "revision 1\n", told]);
  refused = 0;
  assert.deepEqual(await run("get a -o json").then(([code, , said]) => [code, said]), [0, ""]);
  cluster.fault = ({ endpoint }) => (endpoint.includes("n1") ? "refused" : undefined);
  assert.equal((await run("get a"))[2], "", "one of two is no news");
});

test("everything is deleted only when that is said", async () => {
  const { type, cluster } = commandLine();
  const paths: string[] = [];
  cluster.fault = ({ method, path }) => {
    if (method !== "DELETE" || !path.startsWith("/v1/kv")) return undefined;
    paths.push(path);
    return { status: 200, body: { deleted: 2, revision: 3, more: false } };
  };
  const [code, , said] = await type(["del", "", "--prefix"]);
  assert.deepEqual([code, paths], [EXIT.usage, []]);
  assert.match(said, /if you mean that: del --all/u);
  assert.deepEqual(await type(["del", "--all"]), [EXIT.ok, "2 deleted, revision 3\n", ""]);
  assert.match(paths.join(), /^\/v1\/kv\?all=true/u);
});

test("a value that names a file is stored as it is, and that is said", async () => {
  const { run, cluster } = commandLine();
  const told = "the value is the text @package.json; for the file: put a - < package.json\n";
  assert.deepEqual(await run("put a @package.json"), [EXIT.ok, "revision 1\n", told]);
  assert.equal(cluster.records.get("a")?.value, "@package.json");
  assert.equal((await run("put a @ana"))[2], "");
});
