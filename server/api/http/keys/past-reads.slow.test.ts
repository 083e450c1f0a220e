import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { encodeDelete, encodePut, FEATURE_LEVEL_MAX } from "../../../kv/index.ts";
import { FakeGateway } from "../testing/fake-gateway.ts";
import {
  errorCode,
  type Fixture,
  type RawResponse,
  request,
  startFixture,
} from "../testing/http-fixture.ts";
import { encodeCursor } from "./cursor.ts";

let fixture: Fixture;
let port = 0;
beforeEach(async () => {
  fixture = await startFixture({}, FakeGateway.at(0));
  port = fixture.port;
  await put("a", "compacted");
  await put("a", "oldest");
  // The history begins here.
  fixture.gateway.raiseLevel(FEATURE_LEVEL_MAX);
});
afterEach(() => fixture.close());

async function put(key: string, value: string): Promise<void> {
  assert.equal((await request(port, `PUT /v1/kv/${key}`, [], value)).status, 200);
}

function get(target: string, ...headers: string[]): Promise<RawResponse> {
  return request(port, `GET /v1/kv${target}`, headers);
}

async function jsonOf(target: string) {
  const response = await get(target);
  assert.equal(response.status, 200, response.body);
  return JSON.parse(response.body);
}

/** Returns a response that may be too long for a single piece. */
async function inPieces(target: string) {
  const response = await fetch(`http://127.0.0.1:${port}/v1/kv${target}`);
  return JSON.parse(await response.text());
}

const valuesOf = (page: { items: { key: string; value: string }[] }): string[] =>
  page.items.map(({ key, value }) => `${key}=${value}`);

test("?revision= reads a key as it was", async () => {
  await put("b", "3");
  await put("b", "4");
  await request(port, "DELETE /v1/kv/b");
  const past = await get("/b?revision=3");
  assert.equal(JSON.parse(past.body).value, "3");
  assert.equal(past.headers.get("etag"), '"3"');
  assert.equal(past.headers.get("x-raft-kv-revision"), "3");
  assert.equal(past.headers.get("x-raft-kv-consistency"), "past");
  assert.equal((await get("/b?revision=4&raw")).body, "4");
  assert.equal((await get("/b?revision=2")).status, 404, "it was not there yet");
  assert.equal((await get("/b?revision=5")).status, 404, "it was deleted");
  assert.equal((await get("/b?revision=4", 'If-None-Match: "4"')).status, 304);
  const gone = await get("/a?revision=1");
  assert.deepEqual([gone.status, errorCode(gone)], [410, "COMPACTED"]);
  assert.equal(JSON.parse(gone.body).oldestRevision, 2);
});

test("a revision that is not here yet is waited for, as a minRevision is", async () => {
  await get("/a?revision=7");
  assert.equal(fixture.gateway.lastRead?.minRevision, 7);
  await get("?revision=7&minRevision=9&consistency=stale");
  assert.deepEqual(fixture.gateway.lastRead, {
    consistency: "stale",
    minRevision: 9,
    forward: true,
  });
  const beyond = await get("/a?revision=7");
  assert.deepEqual([beyond.status, errorCode(beyond)], [400, "UNKNOWN_REVISION"]);
  for (const query of ["revision=-1", "revision=x", "revision="]) {
    assert.equal((await get(`/a?${query}`)).status, 400, query);
  }
});

test("all pages of a list show the revision of the first", async () => {
  for (const key of ["b", "c", "d"]) await put(key, "old");
  const first = await jsonOf("?limit=2");
  await put("b", "new");
  await put("c", "new");
  await put("cc", "new");
  await request(port, "DELETE /v1/kv/d");
  const second = await jsonOf(`?limit=1&cursor=${first.cursor}`);
  const third = await jsonOf(`?cursor=${second.cursor}`);
  assert.deepEqual([first, second, third].map(valuesOf), [
    ["a=oldest", "b=old"],
    ["c=old"],
    ["d=old"],
  ]);
  assert.deepEqual([first.revision, second.revision, third.revision], [5, 5, 5]);
  assert.deepEqual(valuesOf(await jsonOf("?start=b&revision=4")), ["b=old", "c=old"]);
  assert.equal((await jsonOf(`?count=true&cursor=${first.cursor}`)).count, 2);
  assert.equal((await get(`?revision=4&cursor=${first.cursor}`)).status, 400, "another listing's");
});

test("a cursor whose revision is compacted says where to go on", async () => {
  await put("b", "3");
  const listing = { start: "b", end: undefined, reverse: false, grouping: undefined };
  const gone = await get(`?cursor=${encodeCursor({ ...listing, revision: 1 })}`);
  const { error, oldestRevision, cursor } = JSON.parse(gone.body);
  assert.deepEqual([gone.status, error.code, oldestRevision], [410, "COMPACTED", 2]);
  assert.equal(cursor, encodeCursor({ ...listing, revision: 0 }));
  assert.deepEqual(valuesOf(await jsonOf(`?cursor=${cursor}`)), ["b=3"]);
});

test("history=true shows the versions of a key that are kept, the newest first", async () => {
  await request(port, "DELETE /v1/kv/a");
  await put("a", "4");
  await put("other", "5");
  const versions = [
    { key: "a", value: "4", type: "text", revision: 4, createRevision: 4, version: 1 },
    { key: "a", type: "deleted", cause: "write", revision: 3 },
    { key: "a", value: "oldest", type: "text", revision: 2, createRevision: 1, version: 2 },
  ];
  assert.deepEqual(await jsonOf("/a?history=true"), { versions, revision: 5 });
  const newest = await jsonOf("/a?history=true&limit=1");
  assert.deepEqual(newest, { versions: versions.slice(0, 1), revision: 5, more: true });
  const rest = await jsonOf("/a?history=true&revision=3");
  assert.deepEqual(rest, { versions: versions.slice(1), revision: 3 });
  assert.equal((await get("/never?history=true")).status, 404);
  for (const query of ["history=maybe", "history=true&limit=0", "limit=2", "history=true&raw"]) {
    assert.equal((await get(`/a?${query}`)).status, 400, query);
  }
});

test("the versions of a key go out in pieces, and as many as a page holds", async () => {
  for (let at = 0; at < 7; at += 1) await put("big", String(at).repeat(900_000));
  const { versions, more } = await inPieces("/big?history=true");
  assert.deepEqual([versions.length, more], [4, true]);
  assert.equal(versions[3].value, "3".repeat(900_000));
  assert.equal((await inPieces("/big?history=true&revision=5")).versions.length, 3);
});

test("a list that has not changed is not sent again", async () => {
  await put("b/1", "3");
  const first = await get("?prefix=b/");
  const tag = first.headers.get("etag");
  assert.equal(tag, 'W/"3"');
  await put("c", "4");
  const same = await get("?prefix=b/", `If-None-Match: ${tag}`);
  assert.deepEqual([same.status, same.body, same.headers.get("etag")], [304, "", 'W/"4"']);
  assert.equal((await get("?prefix=b/&count=true", 'If-None-Match: "3"')).status, 304);
  await request(port, "DELETE /v1/kv/b/1");
  assert.equal((await get("?prefix=b/", `If-None-Match: ${tag}`)).status, 200);
  for (const unknown of ['"9"', '"1"', '"x"']) {
    assert.equal((await get("?prefix=b/", `If-None-Match: ${unknown}`)).status, 200, unknown);
  }
  assert.equal((await get("?prefix=b/&revision=4", 'If-None-Match: "4"')).status, 304);
  assert.equal((await get("?prefix=b/&revision=4", 'If-None-Match: "3"')).status, 200);
});

test("a page is full however many keys were deleted before its items", async () => {
  const { gateway } = fixture;
  const plain = { condition: { kind: "none" }, session: undefined, wantPrevious: false } as const;
  const submit = (command: Uint8Array) =>
    new Promise((resolve) => gateway.submit({ command, forward: true }, resolve));
  for (let at = 0; at < 6_000; at += 1) {
    const key = `b/${at}`;
    await submit(encodePut({ key, value: Buffer.from("x"), type: "text", ...plain }));
    await submit(encodeDelete({ key, ...plain }));
  }
  await put("c", "behind them");
  assert.deepEqual(valuesOf(await inPieces("?start=b&limit=1")), ["c=behind them"]);
  assert.equal((await jsonOf("?count=true&start=b")).count, 1);
});
