/** Indexes as a user of `curl` meets them. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { INDEX_LIMITS } from "../../../../clients/contract/index-contract.ts";
import { encodePut } from "../../../kv/index.ts";
import { LEVEL_13 } from "../../../kv/testing/levels.ts";
import { FakeGateway } from "../testing/fake-gateway.ts";
import { type Fixture, startFixture } from "../testing/http-fixture.ts";

let fixture: Fixture;
beforeEach(async () => {
  fixture = await startFixture();
});
afterEach(async () => {
  assert.deepEqual(fixture.errors, []);
  await fixture.close();
});

const JSON_TYPE = { "Content-Type": "application/json" };
const BY_MAIL = { prefix: "users/", on: ["email"], unique: true };

async function ask(line: string, body?: unknown, headers: Record<string, string> = JSON_TYPE) {
  const [method = "", path] = line.split(" ");
  const text = body === undefined || typeof body === "string" ? body : JSON.stringify(body);
  const url = `http://127.0.0.1:${fixture.port}/v1/${path}`;
  const response = await fetch(url, { method, headers, body: text ?? null });
  const json = JSON.parse(await response.text());
  return { ...json, status: response.status, code: json.error?.code };
}

async function ok(line: string, body?: unknown, headers?: Record<string, string>) {
  const answer = await ask(line, body, headers);
  assert.ok(answer.status < 300, `${line}: ${JSON.stringify(answer)}`);
  return answer;
}

function keysOf({ items }: { readonly items: readonly { readonly key: string }[] }): string[] {
  return items.map(({ key }) => key);
}

async function allPages(name: string, query: object): Promise<readonly string[]> {
  const keys: string[] = [];
  let cursor: string | undefined;
  do {
    const page = await ok(`POST indexes/${name}/query`, { ...query, cursor });
    assert.ok(page.items.length > 0 || cursor === undefined, "a cursor leads to an item");
    keys.push(...keysOf(page));
    cursor = page.cursor;
  } while (cursor !== undefined);
  return keys;
}

async function fill(count: number, itemOf: (at: number) => object): Promise<void> {
  for (let at = 0; at < count; at += 1) {
    const value = Buffer.from(JSON.stringify(itemOf(at)));
    const command = encodePut({ key: `users/${1e4 + at}`, value, type: "json" });
    await new Promise((resolve) => fixture.gateway.submit({ command, forward: true }, resolve));
  }
}

/** Applies the entries that a leader proposes for builds and leftovers. */
function settle(): void {
  while (fixture.gateway.machine.nextDeadline() === 0) fixture.gateway.tick();
}

test("an index follows puts and deletions, and refuses a duplicate", async () => {
  await ok("PUT kv/users/ann", { email: "a@x" });
  assert.equal((await ok("PUT indexes/mail", BY_MAIL)).state, "ready");
  const refused = await ask("PUT kv/users/bob", { email: "a@x" });
  assert.deepEqual(
    [refused.status, refused.code, refused.error.index],
    [409, "UNIQUE_VIOLATION", "mail"],
  );
  assert.doesNotMatch(refused.error.message, /ann|a@x/u);
  assert.equal((await ask("GET kv/users/bob")).status, 404);
  await ok("PUT kv/users/ann", { email: "a@x", name: "Ann" });
  await ok("PUT kv/users/ann", { email: "b@x" });
  await ok("PUT kv/users/bob", { email: "a@x" });
  assert.deepEqual(await allPages("mail", {}), ["users/bob", "users/ann"]);
  await ok("DELETE kv/users/bob");
  assert.deepEqual(await allPages("mail", { equal: ["a@x"] }), []);
  const [info] = (await ok("GET indexes")).indexes;
  assert.deepEqual(info, { name: "mail", ...BY_MAIL, optional: false, state: "ready", entries: 1 });
});

test("a transaction swaps two unique values, but cannot put one twice", async () => {
  await ok("PUT indexes/mail", BY_MAIL);
  const put = (id: string, email: string | null) => ({
    op: "put",
    key: `users/${id}`,
    value: { email },
  });
  await ok("POST txn", { then: [put("a", "1"), put("b", "2"), put("c", null), put("d", null)] });
  await ok("POST txn", { then: [put("a", "2"), put("b", "1")] });
  await ok("POST txn", { then: [put("e", "1"), { op: "delete", key: "users/b" }] });
  const twice = await ask("POST txn", { then: [put("f", "3"), put("g", "3")] });
  assert.match(twice.error.message, /^Operation 2 is refused: the index "mail" is unique/u);
  assert.deepEqual(await allPages("mail", {}), ["users/c", "users/d", "users/e", "users/a"]);
});

test("a failed condition comes before a duplicate", async () => {
  await ok("PUT indexes/mail", BY_MAIL);
  await fill(2, (at) => ({ email: at }));
  const headers = { ...JSON_TYPE, "If-None-Match": "*" };
  assert.equal((await ask("PUT kv/users/10000", { email: 1 }, headers)).status, 412);
});

test("a value that cannot be indexed is refused with the field and the cure", async () => {
  await ok("PUT indexes/mail", BY_MAIL);
  const cases: readonly (readonly [string, RegExp])[] = [
    ["[]", /needs a JSON object with "email"/u],
    ["{}", /needs the field "email".*optional: true/u],
    ['{"email":{}}', /a number, a boolean, null or a string.*"email"/u],
    ['{"email":"\\ud800"}', /valid Unicode/u],
    ['{"email":9007199254740993}', /store the field "email" as a string/u],
    [`{"email":"${"x".repeat(900)}"}`, /at most 900 bytes for "email"/u],
    [`{"email":1,"x":"${"x".repeat(INDEX_LIMITS.valueBytesMax)}"}`, /values of at most 1048576/u],
  ];
  for (const [body, message] of cases) {
    const { status, code, error } = await ask("PUT kv/users/a", body);
    assert.deepEqual([status, code], [422, "NOT_INDEXABLE"]);
    assert.match(error.message, message);
  }
  const form = { "Content-Type": "application/x-www-form-urlencoded" };
  const { error } = await ask("PUT kv/users/a", { email: 1 }, form);
  assert.match(error.message, /Content-Type: application\/json/u);
  const edit = await ask("POST txn", { then: [{ op: "add", key: "users/n", by: 1 }] });
  const rate = await ask("POST rate-limit", { key: "users/r", limit: 1, window: "1s" });
  assert.deepEqual([edit.code, rate.code], ["NOT_INDEXABLE", "NOT_INDEXABLE"]);
  assert.equal(fixture.gateway.reader.keyCount, 0);
  await ok("PUT kv/users/a", `{"email":"${"x".repeat(896)}"}`);
  await ok("PUT kv/usersa", "text", form);
});

test("a retry gets the same refusal, even after the index is dropped", async () => {
  const { id } = await ok("POST sessions");
  for (const retry of [{ Session: `${id};1;1` }, { "Idempotency-Key": "k" }]) {
    await ok("PUT indexes/mail", BY_MAIL);
    const first = await ask("PUT kv/users/a", {}, { ...JSON_TYPE, ...retry });
    await ok("DELETE indexes/mail");
    assert.equal(first.error.index, "mail");
    assert.deepEqual(await ask("PUT kv/users/a", {}, { ...JSON_TYPE, ...retry }), first);
  }
});

test("values sort by type, and a bound selects only its own type", async () => {
  const values = [
    null,
    false,
    true,
    -1e9,
    -0.5,
    0,
    2,
    10,
    "",
    "\0",
    "\0a",
    "a",
    "a\0",
    "ab",
    "é",
    "😀",
  ];
  await ok("PUT indexes/v", { prefix: "users/", on: ["t", "v"], optional: true });
  await fill(values.length, (at) => ({ t: "t", v: values[at] ?? undefined }));
  await ok("PUT kv/users/other", { t: "t\0", v: 1 });
  const keys = values.map((_, at) => `users/${1e4 + at}`);
  const cases: readonly (readonly [object, number, number])[] = [
    [{}, 0, 16],
    [{ end: 2 }, 3, 6],
    [{ start: 2 }, 6, 8],
    [{ start: "a", end: "ab" }, 11, 13],
    [{ end: true }, 1, 2],
    [{ start: 5, end: 1 }, 0, 0],
    [{ start: "a".repeat(3_000) }, 13, 16],
    [{ equal: ["t", null] }, 0, 1],
    [{ equal: ["t", "a"] }, 11, 12],
  ];
  for (const [bounds, from, to] of cases) {
    const query = { equal: ["t"], ...bounds };
    const wanted = keys.slice(from, to);
    assert.deepEqual(await allPages("v", { ...query, limit: 3 }), wanted);
    assert.deepEqual(
      await allPages("v", { ...query, limit: 2, reverse: true }),
      wanted.toReversed(),
    );
    assert.equal(
      (await ok("POST indexes/v/query", { ...query, count: true })).count,
      wanted.length,
    );
  }
});

test("large items come in several pages", async () => {
  await ok("PUT indexes/mail", BY_MAIL);
  await fill(7, (at) => ({ email: at, text: "é".repeat(50_000) }));
  const { items } = await ok("POST indexes/mail/query", {});
  assert.deepEqual([items.length, items[2].value.text.length], [3, 50_000]);
  assert.equal((await allPages("mail", {})).length, 7);
});

test("a query that would be misread is refused", async () => {
  await ok("PUT indexes/mail", BY_MAIL);
  await fill(3, (at) => ({ email: at }));
  const { cursor } = await ok("POST indexes/mail/query", { limit: 1 });
  for (const query of [
    { equal: [1, 2] },
    { equal: [1], start: 1 },
    { equal: 1 },
    { equal: [{}] },
    { equal: ["\ud800"] },
    { start: null },
    { start: 1, end: "z" },
    { count: true, limit: 1 },
    { cursor, reverse: true },
    { cursor, start: -5 },
    { cursor: "" },
    { cursor: `${cursor}!` },
    { where: {} },
  ]) {
    assert.equal((await ask("POST indexes/mail/query", query)).status, 400, JSON.stringify(query));
  }
});

test("an expired item is not shown or counted, and blocks no value", async () => {
  await ok("PUT indexes/mail", BY_MAIL);
  const { gateway } = fixture;
  for (const asked of ["page", "count", "put"]) {
    // An entry removes only its first due keys by itself.
    const then = Array.from({ length: 900 }, (_, email) => ({
      op: "put",
      key: `users/${1e4 + email}`,
      value: { email },
      ttlMs: 50,
    }));
    await ok("POST txn", { then });
    gateway.clocks = { ...gateway.clocks, clusterTime: gateway.clocks.clusterTime + 50 };
    if (asked === "page") assert.deepEqual(await allPages("mail", { start: 880, limit: 5 }), []);
    else if (asked === "put") await ok("PUT kv/users/new", { email: 899 });
    else assert.equal((await ok("POST indexes/mail/query", { count: true })).count, 0);
  }
  assert.deepEqual(await allPages("mail", { equal: [899] }), ["users/new"]);
});

test("an index answers no query until it is whole, and keeps the writes of that time", async () => {
  await fill(2_000, (at) => ({ email: at }));
  assert.equal((await ok("PUT indexes/mail", BY_MAIL)).state, "building");
  assert.equal((await ask("POST indexes/mail/query", { count: true })).code, "INDEX_BUILDING");
  await ok("PUT kv/users/10000", { email: "early" });
  await ok("PUT kv/users/11999", { email: "late" });
  await ok("DELETE kv/users/11998");
  assert.equal((await ask("PUT kv/users/x", { email: 1 })).code, "UNIQUE_VIOLATION");
  settle();
  assert.deepEqual(await allPages("mail", { start: "" }), ["users/10000", "users/11999"]);
  assert.equal((await ok("GET indexes/mail")).entries, 1_999);
});

test("a failed build names its keys, checks no writes, and can begin again", async () => {
  await fill(700, (at) => ({ email: at === 650 ? 3 : at }));
  const { stateBytes } = fixture.gateway.machine;
  await ok("PUT indexes/mail", BY_MAIL);
  settle();
  const { state, failure } = await ok("GET indexes/mail");
  assert.deepEqual(
    [state, failure.keys],
    ["failed", [{ key: "users/10003" }, { key: "users/10650" }]],
  );
  const { code, error } = await ask("POST indexes/mail/query", {});
  assert.deepEqual([code, error.message], ["INDEX_FAILED", failure.message]);
  await ok("PUT kv/users/10650", { email: 650 });
  await ok("PUT kv/users/0", "1");
  assert.deepEqual((await ok("PUT indexes/mail", BY_MAIL)).failure.keys, [{ key: "users/0" }]);
  await ok("DELETE kv/users/0");
  await ok("PUT indexes/mail", BY_MAIL);
  settle();
  assert.equal((await ok("POST indexes/mail/query", { count: true })).count, 700);
  await ok("DELETE indexes/mail");
  settle();
  assert.equal(fixture.gateway.machine.stateBytes, stateBytes + "65".length);
});

test("a definition never changes, and each database has its own names", async () => {
  await ok("PUT indexes/a/b.c", BY_MAIL);
  const { revision } = fixture.gateway.reader;
  await ok("PUT indexes/a/b.c", { optional: false, ...BY_MAIL });
  assert.equal(fixture.gateway.reader.revision, revision);
  const other = { ...BY_MAIL, on: ["name"] };
  assert.equal((await ask("PUT indexes/a/b.c", other)).code, "INDEX_CONFLICT");
  await ok("PUT indexes/a/b.c?db=1", other);
  await ok("PUT kv/users/a?db=1", { name: 1 });
  assert.deepEqual(keysOf(await ok("POST indexes/a/b.c/query?db=1", {})), ["users/a"]);
  assert.deepEqual(await allPages("a/b.c", {}), []);
  assert.equal((await ask("DELETE indexes/a/b.c?db=2")).code, "NO_SUCH_INDEX");
});

test("a nested path is refused, since a unique index on it would enforce nothing", async () => {
  const nested = { ...BY_MAIL, on: ["contact.email"], optional: true };
  assert.match((await ask("PUT indexes/mail", nested)).error.message, /top-level field/u);
});

test("the number of indexes is limited for each key, and for the cluster", async () => {
  const { indexesMax, indexesPerKeyMax } = INDEX_LIMITS;
  for (let at = 0; at < indexesPerKeyMax; at += 1) await ok(`PUT indexes/u${at}`, BY_MAIL);
  for (const prefix of ["u", "users/x"])
    assert.equal((await ask("PUT indexes/more", { ...BY_MAIL, prefix })).code, "INDEX_CONFLICT");
  for (let at = indexesPerKeyMax; at < indexesMax; at += 1)
    await ok(`PUT indexes/${at}`, { ...BY_MAIL, prefix: `${at}/` });
  assert.equal((await ask("PUT indexes/more", { ...BY_MAIL, prefix: "x" })).code, "INDEX_CONFLICT");
});

test("a token learns only of indexes on its keys, and nothing that it may not read", async () => {
  await fill(2, () => ({ email: 1, name: "n" }));
  await ok("PUT indexes/mail", BY_MAIL);
  await ok("PUT indexes/name", { prefix: "users/", on: ["name"] });
  const tokenFor = async (prefix: string, ...may: readonly string[]) => {
    const { token } = await ok("POST tokens", { name: "t", roles: [{ prefix, may }] });
    return { ...JSON_TYPE, Authorization: `Bearer ${token}` };
  };
  const reader = await tokenFor("user", "read");
  const partial = [await tokenFor("users/1", "read", "write"), await tokenFor("users/", "write")];
  const stranger = await tokenFor("orders/", "read", "write");
  await ok("POST tokens", { name: "root", admin: true });
  await ok("PATCH cluster/settings", { tokensRequired: true });
  assert.equal((await ok("GET indexes/mail", undefined, reader)).failure.keys.length, 2);
  assert.equal((await ok("POST indexes/name/query", {}, reader)).items.length, 2);
  for (const token of partial) {
    const { indexes } = await ok("GET indexes", undefined, token);
    assert.doesNotMatch(JSON.stringify(indexes), /entries|failure/u);
    assert.equal(indexes.length, 2);
    for (const name of ["mail", "name"])
      assert.equal((await ask(`POST indexes/${name}/query`, {}, token)).status, 403);
    assert.equal((await ask("DELETE indexes/name", undefined, token)).status, 403);
  }
  assert.deepEqual((await ok("GET indexes", undefined, stranger)).indexes, []);
  assert.equal((await ask("GET indexes/mail", undefined, stranger)).code, "NO_SUCH_INDEX");
  assert.equal((await ask("POST indexes/name/query", {}, stranger)).code, "NO_SUCH_INDEX");
});

test("no index is declared while a member may run the last release", async () => {
  await fixture.close();
  fixture = await startFixture({}, FakeGateway.at(LEVEL_13));
  assert.equal((await ask("PUT indexes/mail", BY_MAIL)).code, "UPGRADING");
  assert.equal(fixture.gateway.submitted, 0);
});
