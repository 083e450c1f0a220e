import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmdirSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, test } from "node:test";
import { runClientCommand } from "../../clients/cli/cli.ts";
import type { Fetch } from "../../clients/index.ts";
import { Collected } from "../../clients/testing/command-line.ts";
import { answerFetch, createApp, NodeHeaders } from "../../server/api/http/index.ts";
import { FakeGateway } from "../../server/api/http/testing/fake-gateway.ts";
import { SystemClock } from "../../server/platform/clock.ts";

let fetch: Fetch;
let gateway: FakeGateway;
/** Runs the command line against the application itself, without a socket. */
function startEmpty(empty = new FakeGateway()): void {
  gateway = empty;
  const logger = { error: (_fields: object, message: string) => assert.fail(message) };
  const app = createApp({ gateway, clock: new SystemClock(), logger, version: "0.0.0" });
  const node = new NodeHeaders(gateway.status(), () => gateway.reader.revision);
  fetch = async (url, { method, headers, body }) =>
    answerFetch(app, node, new Request(url, { method, headers, body }));
}
beforeEach(() => startEmpty());

/** Returns the exit code, the output and the error output. */
async function run(words: readonly string[], stdin: string | Uint8Array = "", env = {}) {
  const output = new Collected();
  const complaints = new Collected();
  const code = await runClientCommand(words, {
    env,
    stdin: (async function* () {
      yield stdin;
    })(),
    stdout: output,
    stderr: complaints,
    devEndpoints: () => [],
    run: async () => 0,
    ports: { fetch },
  });
  return [code, output.text, complaints.text] as const;
}

test("what is exported can be imported, digits and bytes as they were", async () => {
  const json = '[123456789012345678901234567890, "a"]';
  await run(["put", "a/json", json, "--json"]);
  await run(["put", "a/\\xFF", "text"]);
  const [code, lines, summary] = await run(["export", "a/"]);
  assert.equal(code, 0);
  assert.match(summary, /^2 keys at revision 2\n$/u);
  await run(["del", "a/", "--prefix"]);
  const [written, , told] = await run(["import"], lines);
  assert.equal(written, 0);
  assert.match(told, /^2 keys written up to line 2\n$/u);
  assert.deepEqual(await run(["get", "a/json", "--raw"]), [0, json, ""]);
  assert.deepEqual(await run(["get", "a/\\xFF"]), [0, "text\n", ""]);
  const [, rest] = await run(["export", "a/", "--after", "a/json"]);
  assert.equal(JSON.parse(rest).keyEncoding, "base64");
});

test("an export of the whole store has all databases, and an import puts each key back", async () => {
  const large = "v".repeat(300_000);
  const elements = Array.from({ length: 2_500 }, (_, at) => ({ value: `${at}` }));
  const list = JSON.stringify({ key: "list", type: "list", elements });
  await run(["put", "a", "zero"]);
  await run(["put", "a", large, "--db", "1"]);
  await run(["put", "b", "[1,\n2]", "--json", "--db", "1"]);
  await run(["import", "--db", "15"], list);
  const [code, lines, summary] = await run(["export"]);
  assert.equal(code, 0);
  assert.match(summary, /^4 keys at revision \d+\n$/u);
  assert.deepEqual(JSON.parse(lines.slice(0, lines.indexOf("\n"))).databases, [0, 1, 15]);
  assert.equal(JSON.parse((await run(["export", "--db", "0"]))[1]).value, "zero");
  assert.match((await run(["export", "--strings-only"]))[2], /keys, too: --db 1, --db 15\n$/u);
  const listed = await run(["get", "list", "--db", "15"]);
  startEmpty();
  assert.match((await run(["import"], lines))[2], /^4 keys written/u);
  assert.deepEqual(await run(["get", "a", "--raw"]), [0, "zero", ""]);
  assert.deepEqual(await run(["get", "a", "--raw", "--db", "1"]), [0, large, ""]);
  assert.deepEqual(await run(["get", "b", "--raw", "--db", "1"]), [0, "[1,\n2]", ""]);
  assert.deepEqual(await run(["get", "list", "--db", "15"]), listed);
  const [refused, , why] = await run(["import"], '{"database":16,"key":"a","value":1}');
  assert.equal(refused, 3);
  assert.match(why, /line 1: its database is not a number from 0 to 15/u);
});

test("an export that ends early says how to get the rest", async (t) => {
  const lines = Array.from({ length: 2_000 }, (_, at) => `{"key":"it's ${10_000 + at}","value":1}`);
  await run(["import"], lines.join("\n"));
  const { at } = gateway.reader;
  let looks = 0;
  t.mock.method(gateway.reader, "at", (revision: number) => {
    looks += 1;
    return looks > 5 ? "compacted" : at.call(gateway.reader, revision);
  });
  const [code, output, told] = await run(["export", "it's"]);
  assert.equal(code, 3);
  const [last = ""] = output.trimEnd().split("\n").slice(-1);
  const after = JSON.parse(last).key.replace("'", "'\\''");
  const rest = `raft-kv export 'it'\\''s' --after '${after}'\n`;
  assert.ok(told.includes(` keys; the rest, as of now: ${rest}`), told);
});

test("an import that ends early names the line, and how to go on", async () => {
  const lines = Array.from({ length: 300 }, (_, at) => `{"key":"k${at}","value":"1"}`);
  lines[250] = "{";
  const [code, , told] = await run(["import"], lines.join("\n"));
  assert.equal(code, 3);
  assert.match(
    told,
    /^200 keys written up to line 200, no later line was; continue with --from 201\n/u,
  );
  assert.match(told, /\nline 251: it is not JSON; [^\n]*\n$/u);
  lines[250] = '{"key":"k250","value":"1"}';
  assert.equal((await run(["import", "--from", "201"], lines.join("\n")))[0], 0);
  assert.deepEqual(await run(["list", "k", "--count"]), [0, "300\n", ""]);
  const [refused, , why] = await run(["import", "-o", "json"], lines.join("\n"));
  assert.equal(refused, 3);
  assert.match(why, /"line 1: its key exists already: k0"/u);
  // What continues must not end at the same key.
  await run(["del", "k", "--prefix"]);
  await run(["put", "k120", "other"]);
  const [, , advice] = await run(["import"], lines.join("\n"));
  assert.match(advice, /continue with --from 101 --existing skip, or overwrite\n/u);
  assert.match(advice, /\nline 121: its key exists already: k120\n--existing skip keeps /u);
  assert.equal((await run(["import", "--existing", "skip"], lines.join("\n")))[0], 0);
  assert.deepEqual(await run(["get", "k120"]), [0, "other\n", ""]);
});

test("a snapshot from a pipe is checked in a temporary file, of which nothing stays", async () => {
  const env = { TMPDIR: mkdtempSync(join(tmpdir(), "raft-kv-pipe-")) };
  const keys = Array.from({ length: 300 }, (_, at) => `\0\x03${100 + at}\x01v`).join("");
  const snapshot = Buffer.from(`REDIS0004${keys}\xff`, "latin1");
  const [code, , complaint] = await run(["import"], snapshot.subarray(0, -1), env);
  assert.deepEqual([code, complaint], [3, "the snapshot is incomplete\n"]);
  assert.match((await run(["import", "--fast"], snapshot, env))[2], /^300 keys written/u);
  assert.deepEqual(readdirSync(env.TMPDIR), []);
  rmdirSync(env.TMPDIR);
  assert.match((await run(["import"], snapshot, env))[2], /needs a temporary file.*set TMPDIR/u);
});

test("an import says how many keys had expired", async () => {
  const file =
    '{"key":"a","value":"1"}\n{"key":"b","value":"1","ttlMs":5000,"expiresAt":1000000000000}\n';
  const about = "raft-kv export: 1 key, 1 expired left out; nothing was written\n";
  assert.deepEqual(await run(["import", "--dry-run"], file), [0, "a\t1\n", about]);
  const told = "1 key written up to line 2, 1 expired left out\n";
  assert.deepEqual(await run(["import"], file), [0, "", told]);
  assert.deepEqual(await run(["list", "--count"]), [0, "1\n", ""]);
});

test("an import says what it took the file for, and shows it before with --dry-run", async () => {
  const records = ["a", "b", "c", "d"].map((key) => ({ key, flags: 0, value: "Ymx1ZQ==" }));
  const file = JSON.stringify(records, null, 2);
  const shown = "a\tblue\nb\tblue\nc\tblue\n";
  const about = "consul kv export: 4 keys; nothing was written\n";
  assert.deepEqual(await run(["import", "--dry-run"], file), [0, shown, about]);
  assert.deepEqual(await run(["list", "--count"]), [0, "0\n", ""]);
  const told = "4 keys written up to record 4 (consul kv export)\n";
  assert.deepEqual(await run(["import"], file), [0, "", told]);
  assert.deepEqual(await run(["get", "d"]), [0, "blue\n", ""]);
  const [code, , why] = await run(["import"], "COLOR=blue\n");
  assert.equal(code, 3);
  assert.match(why, /^unknown file format: import takes/u);
});

test("a bulk file of Cloudflare loses no field in silence, and is read with --format", async () => {
  const file = JSON.stringify([
    { key: "a", value: "aGVsbG8=", base64: true, metadata: { by: "ann" } },
    { key: "b", value: "2", expiration: 1 },
  ]);
  const named = /^record 1 .*"base64" names an encoding, .*--format cloudflare/u;
  for (const words of [["import", "--dry-run"], ["import"]]) {
    const [code, , why] = await run(words, file);
    assert.deepEqual([code, named.test(why)], [3, true], why);
  }
  assert.equal((await run(["get", "a"]))[0], 1);
  const again = ["import", "--format", "cloudflare", "--existing", "overwrite"];
  const told = "1 key written up to record 2, 1 expired left out (a bulk file of Cloudflare KV)";
  assert.deepEqual(await run(again, file), [0, "", `${told}\nfields left out: metadata\n`]);
  assert.deepEqual(await run(["get", "a"]), [0, "hello\n", ""]);
  const [, , summary] = await run([...again, "--output", "json"], file);
  assert.deepEqual(JSON.parse(summary).ignoredFields, ["metadata"]);
  assert.equal((await run(["import", "--format", "csv"], file))[0], 2);
  assert.equal((await run(again, "key,value\na,1\n"))[0], 3);
});

test("a revision that deleted more keys than a transaction takes is taken back, too", async () => {
  const lines = Array.from({ length: 1_500 }, (_, at) => `{"key":"k${at}","value":"${at}"}`);
  const removed = async () => {
    assert.equal((await run(["import", "--existing", "overwrite"], lines.join("\n")))[0], 0);
    const [, deleted] = await run(["del", "k", "--prefix"]);
    return /^1500 deleted, revision (\d+)\n$/u.exec(deleted)?.[1] ?? "";
  };
  assert.equal((await run(["undo", await removed()]))[0], 0);
  assert.deepEqual(await run(["list", "k", "--count"]), [0, "1500\n", ""]);
  assert.deepEqual(await run(["get", "k1499"]), [0, "1499\n", ""]);
  const revision = await removed();
  await run(["put", "k1499", "by somebody else"]);
  const [refused, , why] = await run(["undo", revision]);
  assert.match(why, /written again since; nothing changed\n$/u);
  assert.deepEqual([refused, await run(["list", "k", "--count"])], [1, [0, "1\n", ""]]);
});

test("Undo reads the old values in small groups", async () => {
  const lines = Array.from({ length: 100 }, (_, at) => `{"key":"k${at}","value":"${at}"}`);
  await run(["import"], lines.join("\n"));
  const { revision } = JSON.parse((await run(["del", "--all", "-o", "json"]))[1]);
  const answer = fetch;
  let open = 0;
  let openMax = 0;
  fetch = (url, init) => {
    const calls = url.endsWith("/v1/batch") ? JSON.parse(String(init.body)).calls.length : 1;
    open += calls;
    openMax = Math.max(openMax, open);
    return answer(url, init).finally(() => {
      open -= calls;
    });
  };
  assert.equal((await run(["undo", `${revision}`]))[0], 0);
  assert.equal(openMax, 16);
  assert.deepEqual(await run(["list", "--count"]), [0, "100\n", ""]);
});

test("Undo restores the exact text of several JSON values", async () => {
  const values = ['{"id":12345678901234567890}', '"123"', "1.0"];
  for (const [at, value] of values.entries()) await run(["put", `k${at}`, value, "--json"]);
  const { revision } = JSON.parse((await run(["del", "--all", "-o", "json"]))[1]);
  assert.equal((await run(["undo", `${revision}`]))[0], 0);
  for (const [at, value] of values.entries())
    assert.deepEqual(await run(["get", `k${at}`]), [0, `${value}\n`, ""]);
});

test("Undo ends its watch only after it has read the old values", async () => {
  await run(["put", "k", "old"]);
  await run(["del", "k"]);
  const answer = fetch;
  const steps: string[] = [];
  fetch = async (url, init) => {
    const response = await answer(url, init);
    if (url.includes("/v1/kv/k")) steps.push("read");
    if (!url.includes("/v1/watch")) return response;
    const events = response.body?.getReader() ?? assert.fail("a watch has a body");
    const body = new ReadableStream({
      pull: async (controller) => controller.enqueue((await events.read()).value),
      cancel: () => {
        steps.push("end of the watch");
        return events.cancel();
      },
    });
    return Object.defineProperty(response, "body", { value: body });
  };
  assert.equal((await run(["undo", "2"]))[0], 0);
  assert.deepEqual(steps, ["read", "end of the watch"]);
});

/** More keys than one revision deletes. */
const MANY = Array.from({ length: 2_001 }, (_, at) => `{"key":"-k${at}","value":"v"}`).join("\n");
const LIST = '{"key":"-k-list","type":"list","elements":[{"value":"v"}]}';

test("A deletion in several revisions lists them as JSON", async () => {
  await run(["import", "--fast"], MANY);
  const [, json, said] = await run(["del", "--all", "-o", "json"]);
  const { revision, ...rest } = JSON.parse(json);
  assert.deepEqual([rest, said], [{ deleted: 2_001, revisions: [revision - 1, revision] }, ""]);
});

/** A pipe would let the import push the history out before the export has read it. */
const THROUGH_FILE = /raft-kv (export .*) >> (\S+) && raft-kv (import .*) < \2\n/u;

for (const words of ["--db 0 --prefix -- -k", "--db 0 --all", "--db 1 --prefix -- -k"]) {
  test(`The advice of del ${words} brings all keys back, beside a later write`, async () => {
    const db = words.split(" ").slice(0, 2);
    await run(["import", "--fast", ...db], MANY);
    // The deletion spares a collection, which the history does not have.
    assert.equal((await run(["import", ...db], LIST))[0], 0);
    const [, text, advice] = await run(["del", "--strings-only", ...words.split(" ")]);
    assert.match(text, /^2001 deleted, revision \d+\n$/u);
    await run(["put", ...db, "--", "-k1", "later"]);
    const commands = THROUGH_FILE.exec(advice.replaceAll("'", ""));
    const [, from = "", , to = ""] = commands ?? assert.fail(advice);
    await run(to.split(" "), (await run(from.split(" ")))[1]);
    assert.equal((await run(["list", "--count", ...db]))[1], "2001\n");
    assert.match((await run(["get", ...db, "--", "-k1"]))[1], /^later/u);
  });
}

test("The advice of del names the cluster of the deletion, and what it leaves out", async () => {
  await run(["import", "--fast"], MANY);
  const env = { RAFT_KV_ENDPOINTS: "production:8001" };
  const [, , advice] = await run(["del", "--all", "-e", "staging:8001"], "", env);
  const [, from = "", , to = ""] = THROUGH_FILE.exec(advice) ?? assert.fail(advice);
  for (const command of [from, to]) assert.match(command, /--endpoint '\S*staging:8001'/u);
  assert.match(advice, /leaves out keys with a lease, and writes during the deletion/u);
});

test("The advice of del keeps its private copy when a second export fails", async (context) => {
  await run(["import", "--fast"], MANY);
  const [, , advice] = await run(["del", "--all"]);
  const [line] = /(?<=to undo all of it: ).*/u.exec(advice) ?? assert.fail(advice);
  const cwd = mkdtempSync(join(tmpdir(), "raft-kv-undo-"));
  context.after(() => rmSync(cwd, { recursive: true }));
  // With -C, the shell refuses `>` to a file that exists.
  const paste = (commands: string): number | null =>
    spawnSync("bash", ["-Cc", `umask 022; raft-kv() { ${commands}; }; ${line}`], { cwd }).status;

  // The import is interrupted, and the history has moved on before the next attempt.
  assert.equal(paste('[ "$1" = export ] && echo keys || return 3'), 3);
  assert.equal(paste('[ "$1" = import ] || return 3'), 3);
  const files = readdirSync(cwd).map((name) => join(cwd, name));
  const copies = files.filter((file) => readFileSync(file, "utf8") === "keys\n");
  const modes = copies.map((file) => statSync(file).mode & 0o777);
  assert.deepEqual(modes, [0o600]);
});

test("what changed since a revision is shown, and one revision can be taken back", async () => {
  await run(["put", "gone", "1"]);
  await run(["put", "kept", "1"]);
  await run(["put", "changed", "old"]);
  const batch =
    '{"then":[{"op":"delete","key":"gone"},{"op":"put","key":"changed","value":"new"}]}';
  await run(["txn", batch]);
  await run(["put", "later", "1"]);
  const expected = "- changed\told\n+ changed\tnew\n- gone\t1\n+ later\t1\n";
  assert.deepEqual(await run(["diff", "3"]), [1, expected, ""]);
  assert.deepEqual(await run(["undo", "4"]), [0, "gone\nchanged\nas before, revision 6\n", ""]);
  assert.deepEqual(await run(["diff", "3"]), [1, "+ later\t1\n", ""]);
  const [code, , why] = await run(["undo", "4"]);
  assert.deepEqual(
    [code, why],
    [1, "keys of that revision were written again since; nothing changed\n"],
  );
  assert.deepEqual(await run(["undo", "99"]), [3, "", "raft-kv: revision 99 does not exist\n"]);
});

test("The first revision can be shown and taken back", async () => {
  await run(["put", "color", "wrong"]);
  assert.deepEqual(await run(["diff", "0"]), [1, "+ color\twrong\n", ""]);
  assert.deepEqual(await run(["undo", "1"]), [0, "color\nas before, revision 2\n", ""]);
  assert.deepEqual(await run(["list", "--count"]), [0, "0\n", ""]);
  assert.deepEqual(await run(["diff", "0"]), [0, "", ""]);
});

test("a cluster that cannot have groups and limits yet imports no queue with them", async () => {
  startEmpty(FakeGateway.at(12));
  const direct = fetch;
  // The client repeats a call that is refused as UPGRADING, until its time is over.
  fetch = async (url, init) => {
    const answer = await direct(url, init);
    if (!(answer instanceof Response) || answer.status !== 503) return answer;
    const { error } = Object(await answer.json());
    assert.equal(error.code, "UPGRADING");
    return Response.json(
      { error: { ...error, code: "FORBIDDEN", retryable: false } },
      { status: 403, headers: answer.headers },
    );
  };
  const elements = [{ id: "1-0", fields: [["job:group", "a"]] }];
  for (const part of [{ limits: [{ concurrency: 1 }] }, { grouped: true }]) {
    const line = JSON.stringify({ key: "q", type: "stream", elements, ...part });
    for (const words of [["import"], ["import", "--fast"], ["import", "--dry-run"]]) {
      const [code, , told] = await run(words, line);
      assert.equal(code, 3, told);
      assert.match(told, /upgrade finish/u);
      assert.equal((await run(["export"]))[1], "");
    }
  }
});

test("an export continues only within its prefix", async () => {
  for (const key of ["t/acme/1", "t/acme/2", "t/bob/1"]) await run(["put", key, "v"]);
  assert.equal(JSON.parse((await run(["export", "t/bob/", "--after", ""]))[1]).key, "t/bob/1");
  for (const after of ["1", "t/acme/1", "t/zed/1"]) {
    const [code, lines, told] = await run(["export", "t/bob/", "--after", after]);
    assert.deepEqual([code !== 0, lines, /a key of the range/u.test(told)], [true, "", true], told);
  }
});

test("an import writes to no other database than it was told to", async () => {
  const both = '{"key":"a","value":"zero"}\n{"key":"b","value":"one","database":1}\n';
  const refused = [
    [["--db", "9"], both, /line 2: .*database 1.*--database/u],
    [["--db", "1"], both, /line 2: .*database 1.*--database/u],
    [["--database", "3"], both, /no keys in database 3/u],
    [["--database", "3"], "key,value\na,zero\n", /no keys in database 3.*--db/u],
    [[], "key,value\na,zero\nValue,Key\none,b\n", /line 3: .*header/u],
    [[], '"key","value"\na,zero\n\ufeff"key","value"\n', /line 3: .*header/u],
  ] as const;
  for (const [flags, file, reason] of refused) {
    for (const more of [[], ["--dry-run"]]) {
      const [code, , told] = await run(["import", ...flags, ...more], file);
      assert.deepEqual([code, reason.test(told)], [3, true], told);
    }
  }
  assert.equal((await run(["export"]))[1], "");
  assert.equal((await run(["import", "--database", "1", "--db", "9"], both))[0], 0);
  const [, ...lines] = (await run(["export"]))[1].trim().split("\n");
  const written = lines.map((line) => JSON.parse(line)).map(({ key, database }) => [key, database]);
  assert.deepEqual(written, [["b", 9]]);
});
