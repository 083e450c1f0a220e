import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { commandLine } from "../testing/command-line.ts";
import { EXIT } from "./context.ts";

const SHOP = {
  id: 3,
  name: "shop",
  roles: [
    { prefix: "shop/", may: ["read", "write"] },
    { prefix: "", may: ["lock"] },
  ],
};
const ROOT = { id: 1, name: "root", admin: true, expiresAt: 1_700_000_000_000 };

test("token create sends what is allowed, and prints nothing but the token", async () => {
  const { run, cluster } = commandLine();
  cluster.fault = () => ({ status: 201, body: { token: "rkv_x", ...SHOP } });
  const line = "token create shop --allow read,write:shop/ --allow lock --ttl 5s";
  assert.deepEqual(await run(line), [EXIT.ok, "rkv_x\n", ""]);
  const [seen] = cluster.seen;
  assert.equal(`${seen?.method} ${seen?.path}`, "POST /v1/tokens?forward=false");
  const { id: _id, ...grant } = SHOP;
  assert.deepEqual(JSON.parse(String(seen?.body)), { ...grant, ttlMs: 5_000 });
});

test("a role or a prefix that matches nothing is named, and the token is made", async () => {
  const { run, cluster } = commandLine();
  const roles = [{ name: "staff", roles: SHOP.roles }];
  cluster.fault = ({ method }) =>
    method === "POST"
      ? { status: 201, body: { token: "rkv_x", id: 3, name: "bob", roleNames: ["stafff"] } }
      : { status: 200, body: { roles } };
  const [code, token, said] = await run("token create bob --role stafff --role staff");
  assert.deepEqual([code, token], [EXIT.ok, "rkv_x\n"]);
  assert.match(said, /^there is no role stafff yet[^\n]*\n$/u);
  const star = "shop/* is a prefix, not a pattern; did you mean shop/?\n";
  assert.equal((await run("token create zed --allow read:shop/*"))[2], star);
  cluster.fault = () => ({ status: 200, body: { items: [], revision: 1 } });
  assert.deepEqual(await run("list shop/*"), [EXIT.ok, "", star]);
});

test("token list shows who may do what, and until when", async () => {
  const { run, cluster } = commandLine();
  cluster.fault = () => ({ status: 200, body: { tokens: [ROOT, SHOP] } });
  const [code, text] = await run("token list");
  assert.equal(code, EXIT.ok);
  assert.equal(
    text,
    "1\troot\tadmin\tuntil 2023-11-14T22:13:20.000Z\n3\tshop\tread,write:shop/ lock:\n",
  );
});

test("a token that is not there is not revoked", async () => {
  const { run, cluster } = commandLine();
  cluster.fault = () => ({ status: 200, body: { tokens: [ROOT] } });
  assert.deepEqual(await run("token revoke 7"), [EXIT.absent, "", "no such token: 7\n"]);
});

test("token limit changes what a token may ask for, and list shows it", async () => {
  const { run, cluster } = commandLine();
  const limits = { requestsPerSecond: 5, watches: 2 };
  cluster.fault = () => ({ status: 200, body: { tokens: [{ ...SHOP, limits }] } });
  const [, text] = await run("token list");
  assert.equal(text, "3\tshop\tread,write:shop/ lock:\tat most 5 requests/s, 2 watches\n");
  cluster.seen.length = 0;
  assert.equal((await run("token limit 3 --max-bytes 9"))[0], EXIT.ok);
  assert.equal((await run("token limit 3 --off"))[0], EXIT.ok);
  const sent = cluster.seen.filter(({ method }) => method === "PATCH");
  assert.deepEqual(
    sent.map(({ path, body }) => [path.split("?")[0], body]),
    [
      ["/v1/tokens/3", '{"limits":{"bytesPerSecond":9}}'],
      ["/v1/tokens/3", '{"limits":{}}'],
    ],
  );
  assert.equal((await run("token limit 4 --off"))[0], EXIT.absent);
  for (const line of ["token limit 3", "token limit 3 --off --max-bytes 9"]) {
    assert.equal((await run(line))[0], EXIT.usage, line);
  }
});

test("what makes no sense is refused before anybody is asked", async () => {
  const { run, cluster } = commandLine();
  const wrong = [
    "token create shop",
    "token create shop --admin --allow read",
    "token",
    "token give x",
    "token create shop --allow rule:x",
    "settings tokens=maybe",
    "settings speed=on",
    "token list --token-file /nowhere/token",
  ];
  for (const line of wrong) assert.equal((await run(line))[0], EXIT.usage, line);
  assert.equal(cluster.seen.length, 0);
});

test("a token that no header could carry is refused by name", async () => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-token-"));
  const file = join(directory, "token");
  writeFileSync(file, Buffer.from("\uFEFFrkv_x\r\n", "utf16le"));
  const { run, cluster } = commandLine({ env: { RAFT_KV_TOKEN: '"rkv_x"' } });
  const [code, , why] = await run("get a");
  assert.deepEqual(
    [code, why],
    [EXIT.usage, "raft-kv: the token in RAFT_KV_TOKEN must not be in quotes\n"],
  );
  const [, , misread] = await run(`get a --token-file ${file}`);
  assert.match(misread, /is not a valid token; if it is a file, save it as UTF-8\n$/u);
  writeFileSync(file, "\uFEFFrkv_x\r\n");
  await run(`get a --token-file ${file}`);
  assert.equal(cluster.seen.at(-1)?.headers.get("authorization"), "Bearer rkv_x");
  rmSync(directory, { recursive: true });
});

test("role shows what tokens share, and changes it", async () => {
  const { run, cluster } = commandLine();
  const roles = [{ prefix: "shop/", may: ["read", "write"] }];
  cluster.fault = () => ({ status: 200, body: { roles: [{ name: "staff", roles }], revision: 1 } });
  assert.deepEqual(await run("role"), [EXIT.ok, "staff\tread,write:shop/\n", ""]);
  assert.equal((await run("role other"))[1], "");
  cluster.seen.length = 0;
  await run("role staff --allow read,write:shop/");
  await run("role staff --off");
  assert.deepEqual(
    cluster.seen.map(({ method, path, body }) => [method, path.split("&")[0], body]),
    [
      ["PUT", "/v1/roles?name=staff", JSON.stringify({ roles })],
      ["DELETE", "/v1/roles?name=staff", "{}"],
    ],
  );
  for (const line of [
    "role --off",
    "role a --off --allow read",
    "token create x --role a --admin",
  ]) {
    assert.equal((await run(line))[0], EXIT.usage, line);
  }
});

test("settings are shown and changed as people write them", async () => {
  const { run, cluster } = commandLine();
  const limits = { valueBytesMax: 2_097_152, sessionsMax: 70_000 };
  const now = { tokensRequired: true, historyMs: 5_400_000, answersKeptMs: 86_400_000, ...limits };
  cluster.fault = () => ({ status: 200, body: { ...now, legacyXinfo: true } });
  assert.equal(
    (await run("settings"))[1],
    "tokens=on\nhistory=90m\nanswers=1d\nvalue=2MiB\nsessions=70000\nlegacy-xinfo=on\n",
  );
  cluster.seen.length = 0;
  await run("settings tokens=off history=2h answers=off value=64KiB sessions=off legacy-xinfo=off");
  const [sent] = cluster.seen;
  assert.deepEqual(JSON.parse(String(sent?.body)), {
    tokensRequired: false,
    historyMs: 7_200_000,
    answersKeptMs: null,
    valueBytesMax: 65_536,
    sessionsMax: null,
    legacyXinfo: null,
  });
  for (const word of [
    "legacy-errors=on",
    "history=on",
    "history=2",
    "answers",
    "tokens=1h",
    "value=2GB",
    "sessions=many",
  ]) {
    assert.equal((await run(`settings ${word}`))[0], EXIT.usage, word);
  }
});

test("quota shows what keys take, and changes what they may", async () => {
  const { run, cluster } = commandLine();
  const quotas = [
    { prefix: "", bytesMax: 1_000, bytes: 10, keys: 2 },
    { prefix: "a", keysMax: 1, bytes: 5, keys: 1, keysWarn: 1 },
    { prefix: "b", bytesWarn: 4, bytes: 5, keys: 1, warned: true },
  ];
  cluster.fault = () => ({ status: 200, body: { quotas, revision: 7 } });
  const lines =
    "(all)\t10/1000 bytes\t2/- keys\na\t5/- bytes\t1/1 keys\twarns at 1 keys\n" +
    "b\t5/- bytes\t1/- keys\tbeyond 4 bytes\n";
  assert.deepEqual(await run("quota"), [EXIT.ok, lines, ""]);
  cluster.seen.length = 0;
  assert.deepEqual(await run("quota a/b --max-bytes 5 --max-keys 6"), [EXIT.ok, "", ""]);
  await run("quota a/b --warn-keys 7");
  await run("quota a/b --off");
  assert.deepEqual(
    cluster.seen.map(({ method, path, body }) => [method, path.split("&")[0], body]),
    [
      ["PUT", "/v1/quotas?prefix=a%2Fb", '{"bytesMax":5,"keysMax":6}'],
      ["PUT", "/v1/quotas?prefix=a%2Fb", '{"keysWarn":7}'],
      ["DELETE", "/v1/quotas?prefix=a%2Fb", "{}"],
    ],
  );
  assert.equal((await run("quota --max-keys 5"))[0], EXIT.usage);
  assert.equal((await run("quota a --max-keys 5 --off"))[0], EXIT.usage);
});

test("every size of a command takes a unit", async () => {
  const { run, cluster } = commandLine();
  cluster.fault = () => ({
    status: 200,
    body: { tokens: [SHOP], tokensRequired: false, revision: 7 },
  });
  for (const [command, body] of [
    ["quota a --max-bytes 1.5GiB --warn-bytes 1KiB", '{"bytesMax":1610612736,"bytesWarn":1024}'],
    ["token limit 3 --max-bytes 1MiB", '{"limits":{"bytesPerSecond":1048576}}'],
    ["settings value=1.5MiB", '{"valueBytesMax":1572864}'],
  ] as const) {
    assert.equal((await run(command))[0], EXIT.ok, command);
    assert.equal(cluster.seen.at(-1)?.body, body);
  }
  const [code, , said] = await run("quota a --max-bytes 50MB");
  assert.equal(code, EXIT.usage);
  assert.match(said, /max-bytes: a size must be like 65536, 64KiB or 2MiB, not 50MB/u);
});

test("a quota can evict, if it has a maximum", async () => {
  const { run, cluster } = commandLine();
  const quotas = [{ prefix: "c/", keysMax: 6, evict: "volatile", bytes: 0, keys: 0 }];
  cluster.fault = () => ({ status: 200, body: { quotas, revision: 7 } });
  await run("quota c/ --max-keys 6 --evict volatile");
  assert.equal(cluster.seen.at(-1)?.body, '{"keysMax":6,"evict":"volatile"}');
  assert.equal((await run("quota"))[1], "c/\t0/- bytes\t0/6 keys\tevicts volatile\n");
  for (const wrong of [
    "--warn-keys 6 --evict allkeys",
    "--max-keys 6 --evict lru",
    "--max-bytes 500 --evict allkeys",
  ]) {
    assert.equal((await run(`quota c/ ${wrong}`))[0], EXIT.usage, wrong);
  }
});

test("every request carries the token, from a file or from the environment", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-token-"));
  context.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "token");
  writeFileSync(file, "rkv_file\n");
  const { run, cluster } = commandLine({ env: { RAFT_KV_TOKEN: "rkv_env" } });
  await run("put a 1");
  assert.deepEqual([...new Set(cluster.seen.map(authorization))], ["Bearer rkv_env"]);
  cluster.seen.length = 0;
  await run(`put a 1 --token-file ${file}`);
  assert.deepEqual([...new Set(cluster.seen.map(authorization))], ["Bearer rkv_file"]);
});

test("a token is not sent to another machine whose address has no scheme", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-token-"));
  context.after(() => rmSync(directory, { recursive: true }));
  const file = join(directory, "token");
  writeFileSync(file, "rkv_file");
  const bare = "kv1.example:8001";
  for (const [env, line, stdin] of [
    [{ RAFT_KV_TOKEN: "rkv_env", RAFT_KV_ENDPOINTS: bare }, "get a", ""],
    [{ RAFT_KV_TOKEN: "rkv_env" }, `doctor -e 127.0.0.1:8001 -e ${bare}`, ""],
    [{}, `status -e ${bare} --token-file ${file}`, ""],
    [{}, `shell -e ${bare}`, `get a --token-file '${file}'\n`],
  ] as const) {
    const { run, cluster } = commandLine({ env });
    const [code, , why] = await run(line, stdin);
    assert.equal(code, EXIT.usage, line);
    assert.match(why, /write https:\/\/kv1.example:8001, or http:\/\/kv1.example:8001 /u);
    assert.deepEqual(cluster.seen.filter(authorization), []);
  }
});

function authorization({ headers }: { readonly headers: ReadonlyMap<string, string> }) {
  return headers.get("authorization");
}

test("rights and quotas can name a database", async () => {
  const { run, cluster } = commandLine();
  const roles = [{ db: 1, prefix: "a@2:", may: ["read", "write"] }];
  const quotas = [{ db: 1, prefix: "", keysMax: 6, bytes: 0, keys: 0 }];
  const made = { token: "rkv_x", id: 3, name: "cache", roles };
  cluster.fault = () => ({ status: 200, body: { ...made, tokens: [made], quotas, revision: 7 } });
  await run("token create cache --allow read,write@1:a@2:");
  await run("quota a --db 1 --max-keys 6");
  const [token, quota] = cluster.seen;
  assert.deepEqual(JSON.parse(String(token?.body)), { name: "cache", roles });
  assert.match(String(quota?.path), /^\/v1\/quotas\?db=1&prefix=a&/u);
  assert.equal((await run("token list"))[1], "3\tcache\tread,write@1:a@2:\n");
  assert.equal((await run("quota"))[1], "(all) in database 1\t0/- bytes\t0/6 keys\n");
});
