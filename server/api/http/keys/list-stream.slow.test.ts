import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { ManualClock } from "../../../../storage/testing/manual-clock.ts";
import { encodeDelete, encodePut } from "../../../kv/index.ts";
import { type App, answerFetch, createApp } from "../index.ts";
import { FakeGateway } from "../testing/fake-gateway.ts";
import { nodeHeadersOf } from "../testing/http-fixture.ts";

const PLAIN = { condition: { kind: "none" }, session: undefined, wantPrevious: false } as const;
const KEYS = 2_000;

let gateway: FakeGateway;
let clock: ManualClock;
let app: App;
beforeEach(async () => {
  gateway = new FakeGateway();
  clock = new ManualClock(0.25);
  const logger = { error: (_fields: object, message: string) => assert.fail(message) };
  app = createApp({ gateway, clock, logger, version: "0.0.0" });
  for (let key = 0; key < KEYS; key += 1) await put(key, "old");
});

const keyOf = (number: number): string => `k/${10_000 + number}`;

function submit(command: Uint8Array): Promise<unknown> {
  return new Promise((resolve) => gateway.submit({ command, forward: true }, resolve));
}

function put(key: number, value: string): Promise<unknown> {
  return submit(encodePut({ key: keyOf(key), value: Buffer.from(value), type: "text", ...PLAIN }));
}

async function stream(query: string): Promise<ReadableStreamDefaultReader<Uint8Array>> {
  const headers = { accept: "application/x-ndjson" };
  const request = new Request(`http://embedded/v1/kv?${query}`, { headers });
  const response = await answerFetch(app, nodeHeadersOf(gateway), request);
  assert.equal(response.status, 200);
  assert.equal(response.headers.get("content-type"), "application/x-ndjson");
  assert(response.body !== null);
  return response.body.getReader();
}

/** Runs the event loop, and resolves with the next piece, or with undefined at the end. */
async function next(reader: ReadableStreamDefaultReader<Uint8Array>): Promise<string | undefined> {
  const reading = reader.read();
  reading.catch(() => {});
  await new Promise((resolve) => setImmediate(resolve));
  clock.runSoon();
  const { value } = await reading;
  return value === undefined ? undefined : Buffer.from(value).toString();
}

const linesOf = (text: string) =>
  text
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));

test("a stream shows one moment, however slowly it is taken", async () => {
  const reader = await stream("prefix=k/&reverse=true");
  let text = "";
  let pieces = 0;
  for (let piece = await next(reader); piece !== undefined; piece = await next(reader)) {
    text += piece;
    pieces += 1;
    await put(pieces, "new");
    await submit(encodeDelete({ key: keyOf(pieces + 100), ...PLAIN }));
  }
  assert(pieces >= KEYS / 250, `${pieces} pieces`);
  assert.equal(gateway.lastRead?.consistency, "past", "which a node without a leader grants, too");
  const shown = linesOf(text).map(({ key, value }) => `${key}=${value}`);
  const expected = Array.from({ length: KEYS }, (_, at) => `${keyOf(KEYS - 1 - at)}=old`);
  assert.deepEqual(shown, expected);
});

test("large values, keys alone and a limit have their lines, too", async () => {
  await put(0, "x".repeat(100_000));
  let text = "";
  const values = await stream("limit=2");
  for (let piece = await next(values); piece !== undefined; piece = await next(values))
    text += piece;
  assert.deepEqual(
    linesOf(text).map(({ value }) => value.length),
    [100_000, 3],
  );
  const keys = await next(await stream("limit=2&keys=true"));
  assert.equal(keys, `{"key":"${keyOf(0)}"}\n{"key":"${keyOf(1)}"}\n`);
});

test("JSON with line ends has one line, and stands beside it as it was sent", async () => {
  const short = '{\r\n  "a": "\u00e9"\n}';
  const long = `[\n${'"line",\n'.repeat(10_000)}1]`;
  for (const [key, json] of [short, long].entries()) {
    await submit(encodePut({ key: keyOf(key), value: Buffer.from(json), type: "json", ...PLAIN }));
  }
  let text = "";
  const reader = await stream("limit=3");
  for (let piece = await next(reader); piece !== undefined; piece = await next(reader))
    text += piece;
  const [first, second, third] = linesOf(text);
  assert.deepEqual([first.text, first.value, first.type], [short, JSON.parse(short), "json"]);
  assert.deepEqual([second.text, second.value.length], [long, 10_001]);
  assert.deepEqual([third.text, third.value], [undefined, "old"]);
});

test("a stream that outlives history says where to go on, and does not look whole", async (t) => {
  const reader = await stream("prefix=k/");
  await next(reader);
  t.mock.method(gateway.reader, "at", () => "compacted");
  const [{ error, oldestRevision, cursor }] = linesOf((await next(reader)) ?? "");
  assert.deepEqual([error.code, oldestRevision], ["COMPACTED", gateway.reader.compactedRevision]);
  await assert.rejects(next(reader));
  t.mock.restoreAll();
  const rest = linesOf((await next(await stream(`cursor=${cursor}`))) ?? "");
  assert.equal(rest[0].key, keyOf(250));
});

test("a node that may no longer answer ends its streams", async () => {
  const reader = await stream("");
  await next(reader);
  gateway.readOutcome = { kind: "refused", reason: "fenced", leader: undefined };
  await assert.rejects(next(reader));
});
