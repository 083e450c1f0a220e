import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { jobsSchema } from "../../../../clients/contract/queue-contract.ts";
import {
  conditionFailedBodySchema,
  LIMITS,
  listKeysResponseSchema,
  listResponseSchema,
  VALUE_BYTES_HEADER,
} from "../../../../clients/contract.ts";
import { ManualClock } from "../../../../storage/testing/manual-clock.ts";
import { encodeDelete, encodePut } from "../../../kv/index.ts";
import { accountOf, fill, heldUses } from "../../../platform/testing/accounts.ts";
import { type App, answerFetch, createApp } from "../index.ts";
import { FakeGateway } from "../testing/fake-gateway.ts";
import { nodeHeadersOf } from "../testing/http-fixture.ts";

const LIMITED = { lists: 2, patienceMs: 1_000 };

let gateway: FakeGateway;
let clock: ManualClock;
let app: App;
beforeEach(() => {
  gateway = new FakeGateway();
  clock = new ManualClock(0.25);
  useAccountOf(7_000_000);
});

function useAccountOf(bytes: number): void {
  const logger = { error: (_fields: object, message: string) => assert.fail(message) };
  const memory = accountOf(clock, bytes, LIMITED.patienceMs);
  app = createApp({ gateway, clock, logger, memory, version: "0.0.0", largeAnswers: LIMITED });
}

const PLAIN = { condition: { kind: "none" }, session: undefined, wantPrevious: false } as const;

function put(key: string, value: string): Promise<unknown> {
  const command = encodePut({ key, value: Buffer.from(value), type: "text", ...PLAIN });
  return new Promise((resolve) => gateway.submit({ command, forward: true }, resolve));
}

/** Resolves with the value of `promise`, and the number of turns of the event loop until then. */
async function play<Value>(promise: Promise<Value>): Promise<readonly [Value, number]> {
  let isSettled = false;
  const settle = (): void => {
    isSettled = true;
  };
  promise.then(settle, settle);
  let passes = 0;
  while (!isSettled) {
    clock.runSoon();
    passes += 1;
    await new Promise((next) => setImmediate(next));
  }
  return [await promise, passes];
}

async function get(target: string, method = "GET"): Promise<Response> {
  const request = new Request(`http://embedded/v1/kv${target}`, { method });
  const [response] = await play(Promise.resolve(answerFetch(app, nodeHeadersOf(gateway), request)));
  return response;
}

test("a long list is one moment's, whatever is written while it is made and sent", async () => {
  for (let key = 1_000; key < 4_000; key += 1) await put(`k/${key}`, `old ${key}`);
  const request = new Request("http://embedded/v1/kv?prefix=k/&limit=2500");
  const answered = Promise.resolve(answerFetch(app, nodeHeadersOf(gateway), request));
  await new Promise((next) => setImmediate(next));
  await put("k/3000", "new");
  const command = encodeDelete({ key: "k/3001", ...PLAIN });
  await new Promise((resolve) => gateway.submit({ command, forward: true }, resolve));
  const [response] = await play(answered);
  await put("k/3002", "new");
  const [body, passes] = await play(response.json());
  assert(passes > 3, `made in ${passes} passes`);
  const { items, revision, cursor } = listResponseSchema.parse(body);
  assert.equal(revision, 3_000);
  assert.deepEqual(
    items.map(({ value }) => value),
    Array.from({ length: 2_500 }, (_, at) => `old ${1_000 + at}`),
  );
  const rest = await get(`?prefix=k/&limit=10000&cursor=${cursor}`);
  const [last] = await play(rest.json());
  assert.equal(listResponseSchema.parse(last).items.length, 500);
});

test("a long count, and a long list in reverse with groups, show the state of one moment", async () => {
  for (let key = 0; key < 3_000; key += 1)
    await put(`${key % 2}/${key % 3 === 0 ? "x/" : ""}${key}`, "x");
  const countUnderWrites = async (query: string): Promise<[unknown, number]> => {
    const request = new Request(`http://embedded/v1/kv?${query}`);
    const answered = Promise.resolve(answerFetch(app, nodeHeadersOf(gateway), request));
    await new Promise((next) => setImmediate(next));
    await put("2", "written meanwhile");
    const [response] = await play(answered);
    const [body] = await play(response.json());
    await new Promise((resolve) =>
      gateway.submit({ command: encodeDelete({ key: "2", ...PLAIN }), forward: true }, resolve),
    );
    return [body, gateway.reader.revision];
  };
  assert.deepEqual(await countUnderWrites("count=true"), [
    { count: 3_000, revision: 3_000 },
    3_002,
  ]);
  const [body] = await countUnderWrites("prefix=1/&delimiter=/&reverse=true&keys=true&limit=2000");
  const { items, prefixes } = body as { items: { key: string }[]; prefixes: { key: string }[] };
  assert.deepEqual([items.length, prefixes], [1_000, [{ key: "1/x/" }]]);
  assert.deepEqual(
    items,
    [...items].sort((a, b) => (a.key < b.key ? 1 : -1)),
  );
});

test("a list of keys does not count the values that it omits", async () => {
  for (let key = 0; key < 8; key += 1) await put(`big/${key}`, "x".repeat(1_000_000));
  const [body] = await play((await get("?prefix=big/&keys=true")).json());
  const { items, cursor } = listKeysResponseSchema.parse(body);
  assert.deepEqual([items.length, cursor], [8, undefined]);
});

test("a page is bounded in the bytes that are sent", async () => {
  // The JSON has six bytes for each stored one.
  for (let key = 0; key < 100; key += 1) await put(`c/${key + 100}`, "\u0001".repeat(20_000));
  const seen: string[] = [];
  let cursor = "";
  let pages = 0;
  do {
    const response = await get(`?prefix=c/${cursor}`);
    const [text] = await play(response.text());
    assert(Buffer.byteLength(text) < LIMITS.listBytesMax + 1_000, `${text.length} bytes`);
    const page = listResponseSchema.parse(JSON.parse(text));
    for (const { key } of page.items) seen.push(key);
    cursor = page.cursor === undefined ? "" : `&cursor=${page.cursor}`;
    pages += 1;
  } while (cursor !== "");
  assert.deepEqual(
    seen,
    Array.from({ length: 100 }, (_, at) => `c/${at + 100}`),
  );
  assert.equal(pages, 3);
});

test("long lists are limited in number, and a client that does not read is shed", async () => {
  for (let key = 0; key < 1_000; key += 1) await put(`k/${key}`, "x".repeat(200));
  const slow = await get("?limit=1000");
  const quick = await get("?limit=1000");
  assert.deepEqual([slow.status, quick.status], [200, 200]);
  const refused = await get("?limit=1000");
  assert.equal(refused.status, 429);
  const [{ error }] = await play(refused.json() as Promise<{ error: { code: string } }>);
  assert.equal(error.code, "TOO_MANY_LISTS");
  assert.equal((await get("?limit=10")).status, 200, "a short one takes no place");

  const reader = slow.body?.getReader();
  assert(reader !== undefined);
  await play(reader.read());
  await play(quick.text());
  const next = await get("?limit=1000");
  assert.equal(next.status, 200, "the place of one that was read is free");
  clock.nowMs += 1_001;
  assert.equal((await get("?limit=1000")).status, 200);
  await assert.rejects(play(reader.read()), "a shed answer does not look whole");
});

test("values on their way are bounded in bytes, and HEAD and aborts hold nothing", async () => {
  for (const key of ["a", "b", "c"]) await put(key, "x".repeat(3_000_000));
  const answers = [await get("/a"), await get("/b?raw"), await get("/c")];
  const refused = await get("/a");
  assert.equal(refused.status, 503);
  await answers[0]?.body?.cancel();
  for (let round = 0; round < 5; round += 1) {
    const head = await get("/a?raw", "HEAD");
    assert.deepEqual([head.status, head.headers.get("content-length")], [200, "3000000"]);
  }
  const [body] = await play((await get("/a?raw")).text());
  assert.equal(body.length, 3_000_000);
  for (const answer of answers) await answer.body?.cancel();
  assert.deepEqual(heldUses(app.memory), []);
});

test("a client that waits for the next piece of its answer is not shed", async () => {
  await put("a", "x".repeat(4_000_000));
  const waiting = await get("/a?raw");
  const stalled = await get("/a?raw");
  const body = waiting.text();
  await new Promise((next) => setImmediate(next));
  // Other work holds the event loop, and then asks for room.
  clock.advance(LIMITED.patienceMs);
  assert.ok(app.memory.hasRoom("http-bodies", 4_000_000));
  const [{ length }] = await play(body);
  assert.equal(length, 4_000_000);
  await assert.rejects(play(stalled.text()), /given up/u);
});

test("the record that a write shows goes out in pieces, or is omitted for want of room", async () => {
  await put("a", "x".repeat(8_000_000));
  const write = async (headers: Record<string, string>): Promise<Response> => {
    const target = "http://embedded/v1/kv/a?prev=true";
    const request = new Request(target, { method: "PUT", headers, body: "new" });
    const [response] = await play(
      Promise.resolve(answerFetch(app, nodeHeadersOf(gateway), request)),
    );
    return response;
  };
  const refused = await write({ "If-None-Match": "*" });
  assert.equal(refused.status, 412);
  const done = await write({});
  assert.deepEqual(await done.json(), {
    key: "a",
    revision: 2,
    createRevision: 1,
    version: 2,
    omitted: "previous",
  });
  const [body] = await play(refused.json());
  const shown = conditionFailedBodySchema.parse(body);
  assert("current" in shown);
  assert.equal(String(shown.current?.value).length, 8_000_000);
});

async function ask(target: string, init: RequestInit = {}): Promise<Response> {
  const request = new Request(`http://embedded/v1${target}`, init);
  return (await play(Promise.resolve(answerFetch(app, nodeHeadersOf(gateway), request))))[0];
}

for (const target of ["/watch?from=0&wait=30s", "/export"]) {
  test(`the answer of ${target} counts as memory until its client has read it`, async () => {
    useAccountOf(1_000_000);
    const value = "\x01é".repeat(600_000);
    await put("k", value);
    const first = await ask(target);
    assert.equal((await ask(target)).ok, false);
    const [text] = await play(first.text());
    const last = JSON.parse(text.trimEnd().split("\n").at(-1) ?? "");
    assert.ok((last.events?.[0].changes[0] ?? last).value === value);
    assert.equal((await ask(target)).status, 200);
  });
}

function postToQueue(ending: string, body = ""): Promise<Response> {
  return ask(`/queues/q${ending}`, { method: "POST", body });
}

test("claims of large jobs count until they are read, and a refused claim takes no job", async () => {
  const large = 'é"'.padEnd(999_000, "x");
  // All claims see the small job first, although only one claim gets that job.
  for (const job of ["small", ...Array(11).fill(large)]) await postToQueue("", job);
  const values: unknown[] = [];
  for (const hasRefusals of [true, true, false]) {
    const length = hasRefusals ? 12 : 1;
    const claim = () => postToQueue(`/claim?receipts&limit=${hasRefusals ? 1 : 9}`);
    const answers = await Promise.all(Array.from({ length }, claim));
    assert.equal(
      answers.some(({ status }) => status === 503),
      hasRefusals,
    );
    for (const answer of answers.filter(({ ok }) => ok)) {
      const [body] = await play(answer.json());
      values.push(...jobsSchema.parse(body).jobs.map(({ value }) => value === large || value));
    }
  }
  assert.deepEqual(values, ["small", ...Array(11).fill(true)]);
});

type Reader = ReadableStreamDefaultReader<Uint8Array>;

/** Returns three streamed lists of one value. The first two have begun it, and fill the room. */
async function streamsOfLargeValue(): Promise<readonly [Reader, Reader, Reader]> {
  await put("large", "x".repeat(4_000_000));
  useAccountOf(8_400_000);
  const open = async (): Promise<Reader> => {
    const headers = { Accept: "application/x-ndjson" };
    const request = new Request("http://embedded/v1/kv", { headers });
    const { body } = await answerFetch(app, nodeHeadersOf(gateway), request);
    return body?.getReader() ?? assert.fail("no body");
  };
  const readers = [await open(), await open(), await open()] as const;
  await play(Promise.all([readers[0].read(), readers[1].read()]));
  return readers;
}

async function restOf(reader: Reader): Promise<string> {
  const { done, value } = await reader.read();
  return done ? "" : Buffer.from(value).toString() + (await restOf(reader));
}

/** Reads enough not to count as stalled. */
async function readSome(reader: Reader): Promise<void> {
  for (let bytes = 0; bytes < 1_100_000; ) bytes += (await reader.read()).value?.length ?? Infinity;
}

test("a streamed list waits for room behind clients that read slowly", async () => {
  const [first, second, third] = await streamsOfLargeValue();
  let hasBegun = false;
  const waiting = third.read().then(({ value = [] }) => {
    hasBegun = true;
    return Buffer.from(value).toString();
  });
  for (let round = 0; round < 3; round += 1) {
    clock.advance(LIMITED.patienceMs / 2);
    await play(Promise.all([readSome(first), readSome(second)]));
  }
  assert.equal(hasBegun, false);
  await play(restOf(first));
  clock.advance(LIMITED.patienceMs / 2);
  const [parts] = await play(Promise.all([waiting, restOf(third)]));
  assert.equal(JSON.parse(parts.join("")).value, "x".repeat(4_000_000));
  await play(restOf(second));
});

test("a streamed list takes the room of a client that has stopped reading", async () => {
  const [first, second, third] = await streamsOfLargeValue();
  clock.advance(LIMITED.patienceMs);
  await play(readSome(first));
  const [line] = await play(restOf(third));
  assert.equal(JSON.parse(line).value, "x".repeat(4_000_000));
  await assert.rejects(play(restOf(second)), /given up/u);
  await play(restOf(first));
});

test("a streamed list that waits for room holds none, also when its client leaves", async () => {
  await put("large", "x".repeat(4_000_000));
  const response = await ask("/kv", { headers: { Accept: "application/x-ndjson" } });
  const other = fill(app.memory, "http-answers");
  const reader = response.body?.getReader() ?? assert.fail("no body");
  void reader.read();
  while (!app.memory.turns.isBlocked) await play(Promise.resolve());
  assert.equal(app.memory.bytes, other.bytes);
  await reader.cancel();
  other.close();
  clock.advance(100);
  assert.deepEqual([heldUses(app.memory), app.memory.turns.isBlocked], [[], false]);
});

test("streamed lists take turns with their large values", async () => {
  await put("later", "y".repeat(4_000_000));
  const [first, , third] = await streamsOfLargeValue();
  const waiting = third.read().then(() => "third");
  const rest = restOf(first).then(() => "first");
  for (let pass = 0; pass < 600; pass += 1) await play(Promise.resolve());
  clock.advance(100);
  assert.equal((await play(Promise.race([rest, waiting])))[0], "third");
});

test("an answer with a value of many megabytes announces about its size", async () => {
  useAccountOf(100_000_000);
  const large = "v".repeat(6_000_000);
  await put("small", "v".repeat(100_000));
  await put("large", large);
  await postToQueue("", large);
  const announced = async (asked: Promise<Response>): Promise<number> => {
    const { headers, body } = await asked;
    await body?.cancel();
    return Math.round(Number(headers.get(VALUE_BYTES_HEADER)) / 1_000_000);
  };
  for (const target of ["/kv/small", "/kv?prefix=small", "/export"]) {
    assert.equal(await announced(ask(target)), 0, target);
  }
  for (const target of [
    "/kv/large",
    "/kv/large?raw",
    "/kv?prefix=large",
    "/kv/large?history=true",
  ]) {
    assert.equal(await announced(ask(target)), 6, target);
  }
  assert.equal(await announced(postToQueue("/claim")), 6);
});
