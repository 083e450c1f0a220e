/** Tests a client's backup of a node that continues to write. */
import assert from "node:assert/strict";
import { beforeEach, test } from "node:test";
import { errorBodySchema } from "../../../../clients/contract.ts";
import { ManualClock } from "../../../../storage/testing/manual-clock.ts";
import { type Archive, ArchiveParser } from "../../../kv/5-machine/snapshot/archive.ts";
import { encodePut, KvStateMachine } from "../../../kv/index.ts";
import { type App, answerFetch, createApp } from "../index.ts";
import { FakeGateway } from "../testing/fake-gateway.ts";
import { nodeHeadersOf } from "../testing/http-fixture.ts";

const HOUR_MS = 3_600_000;
const KEYS = 3_000;
const PASS_MS = 5;

let gateway: FakeGateway;
let clock: ManualClock;
let app: App;
beforeEach(async () => {
  gateway = new FakeGateway();
  clock = new ManualClock(0.25);
  const logger = { error: (_fields: object, message: string) => assert.fail(message) };
  app = createApp({ gateway, clock, logger, version: "1.2.3" });
  for (let key = 0; key < KEYS; key += 1) await put(`k/${key}`, "old");
});

function put(key: string, value: string): Promise<unknown> {
  const command = encodePut({ key, value: Buffer.from(value.repeat(30)), type: "text" });
  return new Promise((resolve) => gateway.submit({ command, forward: true }, resolve));
}

/** Resolves with the value of `promise`. Until then it runs the event loop and lets time pass. */
async function play<Value>(promise: Promise<Value>): Promise<Value> {
  let isSettled = false;
  const settle = (): void => {
    isSettled = true;
  };
  promise.then(settle, settle);
  while (!isSettled) {
    clock.runSoon();
    clock.advance(PASS_MS);
    await new Promise((next) => setImmediate(next));
  }
  return await promise;
}

async function ask(method = "GET", query = ""): Promise<Response> {
  const request = new Request(`http://embedded/v1/backup${query}`, { method });
  return await play(Promise.resolve(answerFetch(app, nodeHeadersOf(gateway), request)));
}

function restored(file: Uint8Array): { archive: Archive; machine: KvStateMachine } {
  const machine = new KvStateMachine();
  const restore = machine.beginRestore();
  const parser = new ArchiveParser("answer", (bytes) => restore.chunk(bytes));
  parser.feed(file);
  const archive = parser.end();
  restore.end();
  return { archive, machine };
}

test("a backup is one moment's, whatever is written while it goes out", async () => {
  const { hash } = gateway.machine;
  const answer = await ask();
  assert.equal(answer.headers.get("x-raft-kv-revision"), String(KEYS));
  const reader = answer.body?.getReader();
  assert.ok(reader !== undefined);
  const pieces: Uint8Array[] = [];
  for (let key = 0; ; key += 1) {
    const { value } = await play(reader.read());
    if (value === undefined) break;
    pieces.push(value);
    await put(`k/${key}`, "new");
    await put(`l/${key}`, "new");
    gateway.machine.tidy();
  }
  assert.ok(pieces.length > 5, `${pieces.length} pieces`);
  const { archive, machine } = restored(Buffer.concat(pieces));
  assert.deepEqual(machine.hash, hash);
  assert.equal(machine.reader.get("k/7")?.value, "old".repeat(30));
  const { node, revision, keys, software, consistency } = archive;
  const { nodeId } = gateway.status();
  assert.deepEqual(
    { node, revision, keys, software, consistency },
    { node: nodeId, revision: KEYS, keys: KEYS, software: "1.2.3", consistency: "read-index" },
  );
});

test("writers come first: a backup pauses after each piece while others write", async () => {
  const timeFor = async (isWriting: boolean): Promise<number> => {
    const reader = (await ask()).body?.getReader();
    assert.ok(reader !== undefined);
    const startMs = clock.nowMs;
    for (let piece = 0; piece < 4; piece += 1) {
      await play(reader.read());
      if (isWriting) await put("other", `${piece}`);
    }
    await reader.cancel();
    return clock.nowMs - startMs;
  };
  const quietMs = await timeFor(false);
  assert.ok((await timeFor(true)) > quietMs + 5, `${quietMs} ms where nobody writes`);
});

test("a download that is not read for an hour ends with an explanation", async () => {
  const reader = (await ask()).body?.getReader();
  assert.ok(reader !== undefined);
  const parser = new ArchiveParser("answer");
  parser.feed((await play(reader.read())).value ?? new Uint8Array());
  clock.advance(HOUR_MS + 1);
  const last = (await play(reader.read())).value ?? new Uint8Array();
  assert.throws(() => parser.feed(last), /broke off: the backup took more than an hour/u);
  await assert.rejects(play(reader.read()), "it does not look whole");
  assert.equal((await ask("HEAD")).status, 200);
});

test("the download of a large state reports its size, and has an hour for each 16 GiB", async (t) => {
  const stateBytes = 40 * 1024 ** 3;
  const counts = { keys: 0, leases: 0, locks: 0, sessions: 0, memoryBytes: 0 };
  const holdings = { ...counts, stateBytes, stateBytesMax: undefined };
  const status = { ...gateway.status(), holdings };
  t.mock.method(gateway, "status", () => status);
  const reader = (await ask()).body?.getReader() ?? assert.fail();
  const parser = new ArchiveParser("answer");
  const read = async () => parser.feed((await play(reader.read())).value ?? assert.fail());
  await read();
  assert.equal(parser.description?.stateBytes, stateBytes);
  clock.advance(2.9 * HOUR_MS);
  await read();
  clock.advance(0.1 * HOUR_MS);
  await assert.rejects(read(), /the backup took more than 3 hours/u);
});

test("two downloads run at a time; a client that leaves frees its place, and HEAD needs no place", async () => {
  for (let round = 0; round < 5; round += 1) assert.equal((await ask("HEAD")).status, 200);
  const one = await ask();
  const two = await ask();
  const refused = await ask();
  assert.equal(refused.status, 503);
  const { error } = errorBodySchema.parse(await refused.json());
  assert.equal(error.code, "OVERLOADED");
  await one.body?.cancel();
  const next = await ask();
  assert.equal(next.status, 200);
  for (const answer of [two, next]) restored(new Uint8Array(await play(answer.arrayBuffer())));
});

test("a wrong parameter is refused by name", async () => {
  const refused = await ask("GET", "?prefix=a");
  assert.equal(refused.status, 400);
  assert.match(await refused.text(), /Unknown parameter prefix/u);
});
