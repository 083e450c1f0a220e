import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import {
  type ClientClock,
  type Fetch,
  type ImportOptions,
  type ImportProgress,
  type Key,
  KvClient,
} from "../../clients/index.ts";
import { answerFetch, createApp, NodeHeaders } from "../../server/api/http/index.ts";
import { FakeGateway } from "../../server/api/http/testing/fake-gateway.ts";
import { SystemClock } from "../../server/platform/clock.ts";

let gateway: FakeGateway;
let client: KvClient;
/** Called with each stream of lines. The stream that it returns is sent instead. */
let distort: (body: ReadableStream<Uint8Array>) => ReadableStream<Uint8Array>;
beforeEach(() => {
  ({ gateway, client } = start());
  distort = (body) => body;
});

/** Connects the client with the application itself, without a socket. */
function start({ clock, onAnswer }: { clock?: ClientClock; onAnswer?: () => void } = {}) {
  const gateway = new FakeGateway();
  const logger = { error: (_fields: object, message: string) => assert.fail(message) };
  const app = createApp({
    gateway,
    clock: new SystemClock(),
    logger,
    version: "0.0.0",
    valueBytesMax: 1024 * 1024,
  });
  const node = new NodeHeaders(gateway.status(), () => gateway.reader.revision);
  const fetch: Fetch = async (url, { method, headers, body }) => {
    const answer = await answerFetch(app, node, new Request(url, { method, headers, body }));
    onAnswer?.();
    const isStream = answer.headers.get("content-type") === "application/x-ndjson";
    if (!isStream || answer.body === null) return answer;
    return new Response(distort(answer.body), answer);
  };
  const client = new KvClient({ endpoints: "http://embedded:8001", fetch, clock });
  return { gateway, client };
}

async function exported(from: KvClient, prefix: Key = ""): Promise<string> {
  const chunks: Uint8Array[] = [];
  let count = 0;
  for await (const lines of from.exportLines({ prefix })) {
    chunks.push(lines.bytes);
    count += lines.count;
  }
  const text = Buffer.concat(chunks).toString();
  assert.equal(text.split("\n").length - 1, count);
  return text;
}

async function imported(text: string, options?: ImportOptions, to = client) {
  const source = (async function* () {
    // The pieces may end anywhere in the text.
    for (let at = 0; at < text.length; at += 1_000) yield text.slice(at, at + 1_000);
  })();
  let last: ImportProgress | undefined;
  for await (const progress of to.importLines(source, options)) last = progress;
  assert.ok(last !== undefined);
  return last;
}

/** Values that must be transferred exactly, byte by byte. */
const VALUES: readonly (readonly [Key, string | Uint8Array, "text" | "json" | "binary"])[] = [
  ["plain", "text", "text"],
  ['quotes "\\ ,"value":', 'a "b" \\ \u2028 \u0000', "text"],
  ["looks like JSON", "[1]", "text"],
  ["digits", "[123456789012345678901234567890, 1e400]", "json"],
  ["twice", '{"a":1,"a":2,"value":"x"}', "json"],
  ["lines", '{\r\n\t"a": "\\n"\n}', "json"],
  ["string", '"\\u00e9"', "json"],
  ["bytes", Uint8Array.of(0, 255, 10, 13), "binary"],
  ["empty", "", "text"],
  [Uint8Array.of(255, 0, 10), "a key that is no text", "text"],
  ["long", "x".repeat(1_000_000), "text"],
];

test("what is exported and imported is the same, byte by byte", async (t) => {
  t.mock.method(Date, "now", () => gateway.clocks.wallTimeMs);
  for (const [key, value, type] of VALUES) await client.put(key, value, { type });
  await client.put("ends", "soon", { ttlMs: 60_000 });
  const lease = await client.lease();
  await client.put("of a client", "1", { lease });
  const text = await exported(client);
  const { client: other } = start();
  assert.deepEqual(await imported(text, {}, other), {
    line: VALUES.length + 2,
    unit: "line",
    form: "raft-kv export",
    written: VALUES.length + 1,
    skipped: 0,
    leased: 1,
  });
  for (const [key, value, type] of VALUES) {
    assert.deepEqual(await other.getBytes(key), Uint8Array.from(Buffer.from(value)), String(key));
    assert.equal((await other.get(key))?.type, type);
  }
  assert.equal((await other.get("ends"))?.ttlMs, 60_000);
  assert.equal(await other.get("of a client"), undefined);
  await lease.revoke();
  await other.close();
});

/**
 * Writes values of about two kilobytes, so that a few hundred of them fill several pieces of a
 * stream.
 */
async function fill(count: number): Promise<void> {
  const value = "v".repeat(2_000);
  for (let key = 0; key < count; key += 100) {
    const batch = Array.from(
      { length: 100 },
      (_, at) => [`k/${10_000 + key + at}`, value] as const,
    );
    await client.batch(batch);
  }
}

test("an export shows one moment, and goes on behind the last line when it breaks", async () => {
  await fill(1_000);
  let pieces = 0;
  distort = (body) =>
    body.pipeThrough(
      new TransformStream<Uint8Array, Uint8Array>({
        async transform(piece, controller) {
          await client.put("k/99999", `later ${pieces}`);
          pieces += 1;
          if (pieces % 2 === 0) {
            // Half of the bytes in transit arrive.
            controller.enqueue(piece.subarray(0, piece.length / 2));
            controller.error(new TypeError("the connection was reset"));
          } else controller.enqueue(piece);
        },
      }),
    );
  const lines = (await exported(client, "k/")).trimEnd().split("\n");
  const keys = lines.map((line) => JSON.parse(line).key);
  assert.ok(pieces > 4, `${pieces} pieces`);
  assert.deepEqual(
    keys,
    Array.from({ length: 1_000 }, (_, at) => `k/${10_000 + at}`),
  );
});

test("an export that outlives history says so", async (t) => {
  await fill(1_000);
  distort = (body) => {
    t.mock.method(gateway.reader, "at", () => "compacted");
    return body;
  };
  await assert.rejects(exported(client), { code: "COMPACTED" });
});

test("a bad line is named, and nothing of its batch is done", async () => {
  const lines = Array.from({ length: 1_000 }, (_, at) => `{"key":"k${at}","value":"1"}`);
  const bad: readonly (readonly [string, RegExp])[] = [
    ["{", /^line 501: it is not JSON; each record must be on one line \(jq -c\)$/u],
    ["[]", /^line 501: it is not a record$/u],
    ['{"value":"1"}', /^line 501: it has no key$/u],
    ['{"key":"","value":"1"}', /^line 501: a key has 1 to 16384 bytes$/u],
    ['{"key":"a"}', /^line 501: it has no value$/u],
    ['{"key":"a","type":"binary","value":"*"}', /^line 501: its value is not base64$/u],
    ['{"key":"a","type":"json","value":"1","text":"[1"}', /^line 501: the value is not JSON$/u],
    ['{"key":"a","type":"deleted","value":"1"}', /^line 501: its type is not/u],
  ];
  for (const [line, message] of bad) {
    const text = [...lines.slice(0, 500), line, ...lines.slice(501)].join("\n");
    const options = { existing: "overwrite" } as const;
    await assert.rejects(imported(text, options), { message, outcome: "not_applied" });
    assert.equal(await client.count("k"), 400, line.slice(0, 80));
    await client.deleteRange("k");
  }
  const long = `{"key":"k","value":"${"x".repeat(1_100_000)}"}`;
  await assert.rejects(imported(long), { message: /^line 1: .* at most 1048576 bytes/u });
  const text = [...lines.slice(0, 400), "", ...lines.slice(400)].join("\n");
  const { written, line } = await imported(text, { fromLine: 401 });
  assert.deepEqual([written, line, await client.get("k399")], [600, 1_001, undefined]);
});

test("an import leaves others as much time as it takes, unless it is to be fast", async () => {
  const BATCH_MS = 7;
  const lines = Array.from({ length: 1_000 }, (_, at) => `{"key":"k${at}","value":"1"}`).join("\n");
  const restsOf = async (options: ImportOptions) => {
    let nowMs = 0;
    const rests: number[] = [];
    const clock = {
      now: () => nowMs,
      after: (delayMs: number, run: () => void) => {
        // All other delays are timeouts of calls.
        if (delayMs !== BATCH_MS) return () => {};
        rests.push(delayMs);
        queueMicrotask(run);
        return () => {};
      },
    };
    const { client: slow } = start({
      clock,
      onAnswer: () => {
        nowMs += BATCH_MS;
      },
    });
    await slow.put("opens", "the session");
    assert.equal((await imported(lines, options, slow)).written, 1_000);
    return rests.length;
  };
  // There is no pause after the last batch.
  assert.equal(await restsOf({}), 9);
  assert.equal(await restsOf({ fast: true }), 0);
});

test("keys that are there are refused, skipped or overwritten", async () => {
  const lines = Array.from({ length: 500 }, (_, at) => `{"key":"${(at * 7) % 500}","value":"new"}`);
  const text = lines.join("\n");
  for (const key of ["0", "3", "499"]) await client.put(key, "old");
  await assert.rejects(imported(text), { message: "line 1: its key exists already: 0" });
  assert.equal(await client.count(), 3);
  const skipped = await imported(text, { existing: "skip" });
  assert.deepEqual([skipped.written, skipped.skipped], [497, 3]);
  assert.equal((await client.get("499"))?.value, "old");
  await imported(text, { existing: "overwrite" });
  assert.equal((await client.get("499"))?.value, "new");
});

test("the search for existing keys takes few calls, however far apart the keys are", async () => {
  let calls = 0;
  const { client: counted } = start({
    onAnswer: () => {
      calls += 1;
    },
  });
  const linesOf = (keys: readonly string[]) =>
    keys.map((key) => `{"key":"${key}","value":"1"}`).join("\n");
  const longest = "z".repeat(1_024);
  await imported(linesOf(Array.from({ length: 2_000 }, (_, at) => `${at}`)), {}, counted);
  await counted.changeElements("5 set", { type: "set", add: [{ name: "a" }] });
  for (const key of ["a", "b", "c", "d", longest]) await counted.put(key, "x".repeat(1_000_000));
  const spread = Array.from({ length: 90 }, (_, at) => `${at * 22}${at % 2 === 0 ? "" : "+"}`);
  calls = 0;
  const text = linesOf([...spread, "a", "b", "c", "d", longest]);
  const { written, skipped } = await imported(text, { existing: "skip" }, counted);
  assert.deepEqual({ written, skipped, calls }, { written: 45, skipped: 50, calls: 5 });
});

test("of a key that stands on two lines the later one counts", async () => {
  await imported('{"key":"a","value":1}\n{"key":"a","value":2}', { existing: "overwrite" });
  assert.equal((await client.get("a"))?.value, 2);
});
