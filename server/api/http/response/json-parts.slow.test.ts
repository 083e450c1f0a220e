/** Every route that shows stored bytes sends long ones in pieces, within the account of memory. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { LIMITS } from "../../../../clients/contract.ts";
import { encodeLease, encodeSystemWrite, encodeTransaction } from "../../../kv/index.ts";
import { bytesOf } from "../../../kv/utf8.ts";
import { accountOf, fill, heldUses } from "../../../platform/testing/accounts.ts";
import { VALUE_RECORD } from "../../access/settings.ts";
import { Talker } from "../../resp/testing/talker.ts";
import { answerFetch, createApp } from "../index.ts";
import { nodeHeadersOf } from "../testing/http-fixture.ts";
import { joined, jsonBytes, jsonParts, Unencoded } from "./json-parts.ts";

const TEXT = '€"\x01\x01'.repeat(60_000);
const BYTES = bytesOf(TEXT);
const PIECE_BYTES_MAX = 200_000;

async function open() {
  const talker = new Talker();
  const { gateway, clock } = talker;
  const changes = [{ name: VALUE_RECORD, value: "8000000", ttlMs: 0 }];
  const command = encodeSystemWrite({ compares: [], changes });
  await new Promise((resolve) => gateway.submit({ command, forward: true }, resolve));
  const memory = accountOf(clock, 1_000_000, Number.POSITIVE_INFINITY);
  const logger = { error: (_fields: object, message: string) => assert.fail(message) };
  const app = createApp({ gateway, clock, logger, memory, version: "0.0.0" });
  const pass = async (): Promise<void> => {
    clock.runSoon();
    clock.advance(1);
    await nextTurn();
  };
  const play = async <Value>(promise: Promise<Value>): Promise<Value> => {
    const pending = {};
    while ((await Promise.race([promise, pending])) === pending) await pass();
    return promise;
  };
  const ask = (path: string, method = "GET"): Promise<Response> => {
    const request = new Request(`http://embedded/v1/${path}`, { method });
    return play(Promise.resolve(answerFetch(app, nodeHeadersOf(gateway), request)));
  };
  /** Fails if a piece is long. */
  const read = async ({ body }: Response): Promise<string> => {
    const pieces: Uint8Array[] = [];
    for await (const piece of body ?? []) pieces.push(piece);
    assert.ok(Math.max(...pieces.map(({ length }) => length)) <= PIECE_BYTES_MAX);
    return Buffer.concat(pieces).toString();
  };
  const text = async (path: string, method = "GET") => play(read(await ask(path, method)));
  return { talker, memory, pass, play, ask, read, text };
}

test("the parts of JSON are what JSON.stringify returns", () => {
  for (const bytes of ["", "a\n", "\xff", BYTES, `a${BYTES}`, `${BYTES}\xff`, BYTES.slice(0, -4)]) {
    const around = (shown: unknown, list: unknown) => ({ a: undefined, [TEXT]: [1, shown], list });
    const parts = jsonParts(around(new Unencoded(bytes), [null, TEXT].values()));
    const whole = JSON.stringify(around(jsonBytes(bytes), [null, TEXT]));
    assert.ok(Buffer.concat([...joined(parts)]).toString() === whole);
  }
});

const ELEMENTS = [
  [["HSET", "k", "f", BYTES], { name: "f", value: TEXT }],
  [["RPUSH", "k", BYTES], { value: TEXT }],
  [
    ["XADD", "k", "1-1", BYTES, "a", "b", BYTES],
    {
      id: "1-1",
      fields: [
        [TEXT, "a"],
        ["b", TEXT],
      ],
    },
  ],
] as const;

for (const [command, element] of ELEMENTS) {
  test(`a large element of ${command[0]} is read and exported in pieces`, async () => {
    const { talker, memory, ask, text } = await open();
    assert.doesNotMatch(await talker.command(...command), /^-/u);
    for (const path of ["collections/k", "export"]) {
      assert.ok((await text(path)).includes(`"elements":[${JSON.stringify(element)}]`), path);
    }
    assert.deepEqual(heldUses(memory), []);
    fill(memory, "redis-replies");
    assert.equal((await ask("collections/k")).status, 503);
  });
}

for (const command of [
  ["SET", "k"],
  ["HSET", "k", "f"],
]) {
  test(`an export waits for room before a large value of ${command[0]}`, async () => {
    const { talker, memory, pass, play, ask, read } = await open();
    const value = "v".repeat(LIMITS.listBytesMax + 500_000);
    await talker.command(...command, value);
    const response = await ask("export");
    const other = fill(memory, "redis-replies");
    let isRead = false;
    const reading = read(response).finally(() => {
      isRead = true;
    });
    for (let left = 1_000; left > 0; left -= 1) await pass();
    assert.deepEqual([isRead, memory.bytesOf("http-answers")], [false, 0]);
    other.close();
    assert.ok((await play(reading)).includes(`"value":"${value}"`));
  });
}

const FIELDS = [
  ["b", "1"],
  ["10", TEXT],
  ["9", "2"],
  [TEXT, "3"],
  ["b", "4"],
  ["01", "5"],
  ["b", "6"],
] as const;
const OBJECT = JSON.stringify({ ...Object.fromEntries(FIELDS), b: ["1", "4", "6"] });

test("a large job with the fields of a Redis client is sent in pieces", async () => {
  const { talker, text } = await open();
  await talker.command("XADD", "q", "1-1", ...FIELDS.flat().map(bytesOf));
  const claimed = await text("queues/q/claim", "POST");
  const job = `{"id":"1-1","value":${OBJECT},"type":"json","deliveries":1}`;
  assert.ok(claimed === `{"jobs":[${job}]}\n`, claimed.slice(0, 200));
});

test("a list of jobs shows the beginning and the length of such fields", async () => {
  const { talker, text } = await open();
  await talker.command("XADD", "q", "1-1", ...FIELDS.flat().map(bytesOf));
  const [job] = JSON.parse(await text("jobs/q/list?state=waiting")).jobs;
  assert.equal(job.wholeBytes, Buffer.byteLength(OBJECT));
  assert.ok(job.preview.length > 3_000 && OBJECT.startsWith(job.preview));
});

test("a job of a Redis client is JSON at any depth, if it is valid", async () => {
  const { talker, text } = await open();
  const deep = (end: string): string => `{"a":${'[[{"b":'.repeat(30)}1${"}]]".repeat(30)}${end}`;
  for (const [value, type] of [
    [deep("}"), "json"],
    [deep("]"), "text"],
  ] as const) {
    await talker.command("XADD", "q", "*", "value", value, "type", "json");
    assert.equal(JSON.parse(await text("queues/q/claim", "POST")).jobs[0].type, type);
  }
});

test("a list of keys has their sizes, and counts no values for its pages", async () => {
  const { talker, text } = await open();
  for (const key of "abc") await talker.command("SETRANGE", key, "2999999", "v");
  const { items, cursor } = JSON.parse(await text("keys"));
  assert.deepEqual(
    [items.map(({ bytes }: { bytes: number }) => bytes), cursor],
    [[3_000_000, 3_000_000, 3_000_000], undefined],
  );
});

test("long keys with escapes are listed in pieces", async () => {
  const { talker, text } = await open();
  for (const first of "abcde") await talker.command("SET", `${first}${"\x01".repeat(16_000)}/`, "");
  assert.equal(JSON.parse(await text("keys")).items.length, 5);
  for (const path of ["keys", "kv"]) {
    assert.equal(JSON.parse(await text(`${path}?delimiter=/`)).prefixes.length, 5);
  }
});

const LARGE_REVISION = [..."abcdef"].flatMap((key) => [key, key.repeat(900_000)]);

test("a long poll gets a revision that is larger than the account, and no later one", async () => {
  const { talker, memory, ask, play } = await open();
  await talker.command("MSET", ...LARGE_REVISION, "g", "g");
  const large = talker.gateway.reader.revision;
  await talker.command("SET", "later", "v");
  const response = await ask("watch?from=0&wait=1s");
  const heldBytes = memory.bytes;
  // The time to wait for a change is no limit for the time to read it.
  talker.clock.advance(2_000);
  const { events, revision } = JSON.parse(await play(response.text()));
  const changes = events.flatMap(({ changes }: { changes: unknown[] }) => changes);
  const shown = changes.flatMap(({ key, value }: Record<string, string>) => [key, value]);
  assert.ok(shown.join() === [...LARGE_REVISION, "g", "g"].join());
  assert.deepEqual([revision, response.headers.get("x-raft-kv-revision")], [large, `${large}`]);
  assert.ok(heldBytes > 0 && heldBytes < 4_000_000, `${heldBytes} bytes were held`);
  assert.deepEqual(heldUses(memory), []);
});

test("a long poll whose revision is lost half way does not look whole", async () => {
  const { talker, memory, ask, play } = await open();
  await talker.command("MSET", ...LARGE_REVISION);
  const response = await ask("watch?from=0&wait=1s");
  talker.gateway.readOutcome = { kind: "refused", reason: "fenced", leader: undefined };
  await assert.rejects(play(response.text()), /given up/u);
  assert.deepEqual(heldUses(memory), []);
});

test("the keys of a lease are sent in pieces", async () => {
  const { talker, text } = await open();
  const submit = (command: Uint8Array) =>
    new Promise((resolve) => talker.gateway.submit({ command, forward: true }, resolve));
  await submit(encodeLease({ kind: "grant", lease: 7, ttlMs: 60_000 }));
  const whenMet = [..."abcde"].map((first) => {
    const key = `${first}${"\x01".repeat(16_000)}`;
    const plain = { type: "text", condition: { kind: "none" }, wantPrevious: false } as const;
    return { ...plain, kind: "put", key, value: "", expiry: { kind: "lease", lease: 7 } } as const;
  });
  await submit(encodeTransaction({ compares: [], whenMet, otherwise: [] }, {}));
  assert.equal(JSON.parse(await text("leases/7")).keys.length, 5);
});
