/** The page on indexes, and the command line, on the store in memory. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { runClientCommand } from "../../clients/cli/cli.ts";
import type { Collection, Fetch } from "../../clients/index.ts";
import { Collected } from "../../clients/testing/command-line.ts";
import { type MemoryKv, openKv } from "../../server/node/embed/memory/memory.ts";
import { snippetsOf, withoutTypes } from "../real/support/snippets.ts";

const PROGRAMS = snippetsOf("docs/indexes.md").filter(({ language }) => language === "ts");

/** Runs a program of the page, and returns the value of the expression `result`. */
function run<Result>(at: number, given: Record<string, unknown>, result = ""): Promise<Result> {
  const { constructor: AsyncFunction } = Object.getPrototypeOf(async () => {});
  const body = `${withoutTypes(PROGRAMS[at]?.text ?? "throw 0;")}\nreturn ${result};`;
  return new AsyncFunction(...Object.keys(given), body)(...Object.values(given));
}

test("the first program of the page finds its user", async () => {
  const given = { kv: openKv(":memory:"), z };
  assert.equal(PROGRAMS.length, 4);
  assert.deepEqual(await run(0, given, "[ann.id, page.items.length, size]"), ["ann", 1, 1]);
});

test("the recipe adds a field and its index, while processes of two releases write", async () => {
  const kv = openKv(":memory:");
  const named = (id: string) => ({ email: `${id}@example.com`, team: "red", joined: 2025 });
  const [person, old] = await run<[z.ZodObject, Collection<unknown>]>(
    0,
    { kv, z },
    "[person, users]",
  );
  const withPlan = await run<z.ZodObject>(1, { person, z }, "withPlan");
  const next = kv.another().collection("users", withPlan);
  await next.put("bob", { ...named("bob"), plan: "pro" });
  await old.put("cy", named("cy"));
  await old.update("bob", () => ({ ...named("bob"), team: "blue" }));
  const script = { kv: kv.another(), withPlan };
  await assert.rejects(run(3, script), { code: "INDEX_FAILED", keys: ["users/ann", "users/cy"] });
  await Promise.all([run(2, script), next.put("dee", named("dee")), next.delete("cy")]);
  await Promise.all([run(3, script), next.put("eve", named("eve"))]);
  const idsOn = async (plan: string) =>
    (await kv.admin.queryIndex("users.byPlan", [plan])).items.map(({ key }) => key);
  assert.deepEqual(await idsOn("free"), ["users/ann", "users/dee", "users/eve"]);
  assert.deepEqual(await idsOn("pro"), ["users/bob"]);
  await assert.rejects(old.put("fay", named("fay")), { code: "NOT_INDEXABLE" });
  await kv.admin.dropIndex("users.byPlan");
  await old.put("fay", named("fay"));
});

/** Returns the exit code, the output and the error output. */
async function type(kv: MemoryKv, line: string, stdin = "") {
  const stdout = new Collected();
  const stderr = new Collected();
  const fetch: Fetch = (url, { method, headers, body }) => kv.fetch(url, { method, headers, body });
  const code = await runClientCommand(line.split(" "), {
    env: {},
    stdin: (async function* () {
      yield stdin;
    })(),
    stdout,
    stderr,
    devEndpoints: () => [],
    run: async () => 0,
    ports: { fetch },
  });
  return [code, stdout.text, stderr.text] as const;
}

test("the command line creates, lists, queries and drops an index", async () => {
  const store = openKv(":memory:");
  const kv = store.database(2);
  const index = (line: string) => type(store, `index ${line} --db 2`);
  await Promise.all(
    Array.from({ length: 1_200 }, (_, n) => kv.putJson(`o/${n}`, { zip: "10", n })),
  );
  assert.deepEqual(await index("create by o/ zip n --unique"), [0, "", ""]);
  assert.deepEqual(await index("list"), [0, "by\to/\tzip,n unique\tready\t1200 items\n", ""]);
  assert.deepEqual(await type(store, "index list"), [0, "", ""]);
  assert.deepEqual(await index('query by "10" 7'), [0, 'o/7\t{"zip":"10","n":7}\n', ""]);
  assert.deepEqual(await index('query by "10" --start 5 --end 9 --count'), [0, "4\n", ""]);
  assert.equal((await index("query by"))[1].split("\n").length, 1_201);
  assert.equal(JSON.parse((await index("query by --reverse --limit 1 -o json"))[1]).key, "o/1199");
  const hint = `nothing was found for the number 10; for a string, type '"10"'\n`;
  assert.deepEqual(await index("query by 10"), [0, "", hint]);
  const [code, , message] = await index("create zips o/ zip --unique");
  assert.deepEqual([code, message.includes('"o/1"')], [3, true]);
  const wrong = ["create by o/", "drop by more", "list --unique", "query by --start null", "make"];
  for (const line of wrong) assert.equal((await index(line))[0], 2, line);
  assert.match((await index("create both o/ zip,n --unique --optional"))[2], /comma/u);
  assert.match((await index("create star o/* n --unique"))[2], /not a pattern/u);
  assert.deepEqual(await index("drop by"), [0, "", ""]);
  assert.equal((await index("query by"))[0], 3);
});

async function withUniqueMails(): Promise<MemoryKv> {
  const kv = openKv(":memory:");
  await kv.admin.createIndex("mails", { prefix: "u/", on: ["mail"], unique: true });
  return kv;
}

test("an import names the record that an index refuses, also with --existing skip", async () => {
  const source = await withUniqueMails();
  for (const id of ["a", "b", "c"]) await source.putJson(`u/${id}`, { mail: id });
  const [, lines] = await type(source, "export");
  assert.ok(!lines.includes("mails"), "an export has no definitions");
  const kv = await withUniqueMails();
  await kv.putJson("u/a", { mail: "a" });
  await kv.putJson("u/z", { mail: "c" });
  const [code, , message] = await type(kv, "import --existing skip", lines);
  assert.equal(code, 3);
  assert.match(message, /line 3: u\/c is refused: the index "mails" is unique/u);
  assert.equal(await kv.count("u/"), 2);
  const [, , ofText] = await type(kv, "import", '{"key":"u/t","value":"text"}\n');
  assert.match(ofText, /line 1: u\/t is refused: the index "mails"/u);
});

test("undo names the key whose earlier value an index refuses", async () => {
  const kv = await withUniqueMails();
  for (const id of ["a", "b"]) await kv.putJson(`u/${id}`, { mail: id });
  const { revision } = await kv.deleteRange("u/");
  await kv.putJson("u/z", { mail: "b" });
  const [code, , message] = await type(kv, `undo ${revision}`);
  assert.equal(code, 3);
  assert.match(message, /earlier value of u\/b is refused: .*"mails".*; nothing changed\n$/u);
  assert.equal(await kv.count("u/"), 1);
});
