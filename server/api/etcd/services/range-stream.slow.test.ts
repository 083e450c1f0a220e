import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { encodeDelete, encodePut } from "../../../kv/index.ts";
import { WAIT_MS_MAX } from "../../../platform/memory-turns.ts";
import { setLimits } from "../../access/limits.ts";
import { setRole } from "../../access/set-role.ts";
import { revoke } from "../../access/tokens.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { change, giveToken, requireToken } from "../../testing/three-ports.ts";
import { type EtcdPort, withPort } from "../testing/etcd-port.ts";
import type { GrpcStream } from "../testing/grpc-client.ts";
import {
  COMPACTION_REQUEST,
  HEADER_ONLY,
  RANGE_REQUEST,
  RANGE_RESPONSE,
  RANGE_STREAM_RESPONSE,
  type RangeRequest,
} from "../wire/kv-messages.ts";
import type { Given } from "../wire/message.ts";

const KIB = 1024;
const RANGE = [RANGE_REQUEST, RANGE_RESPONSE] as const;
const SHOP = { key: "shop/", range_end: "shop0" };
const DENIED = { code: 7, text: "etcdserver: permission denied" };
const TOO_MANY = { code: 8, text: "etcdserver: too many requests" };

/** The port uses the gateway's account of memory, whose clock the test controls. */
function withAccount(use: (port: EtcdPort) => Promise<void>): Promise<void> {
  const gateway = new FakeGateway();
  return withPort(use, { memory: gateway.memory }, gateway);
}

function keyAt(at: number): string {
  return `shop/${String(at).padStart(5, "0")}`;
}

async function submitEach(
  { gateway }: EtcdPort,
  length: number,
  commandOf: (key: string) => Uint8Array,
) {
  const commands = Array.from({ length }, (_, at) => commandOf(keyAt(at)));
  await Promise.all(
    commands.map(
      (one) => new Promise((done) => gateway.submit({ command: one, forward: true }, done)),
    ),
  );
}

function fill(port: EtcdPort, count = 200, bytes = 10 * KIB): Promise<void> {
  return submitEach(port, count, (key) =>
    encodePut({ key, value: key.padEnd(bytes), type: "text" }),
  );
}

function open({ client }: EtcdPort, request: Given<RangeRequest>, metadata = {}): GrpcStream {
  const stream = client.open("KV/RangeStream", metadata);
  stream.send(RANGE_REQUEST, request);
  stream.finish();
  return stream;
}

async function until(isSo: () => boolean): Promise<void> {
  const endMs = performance.now() + 30_000;
  while (!isSo()) {
    assert.ok(performance.now() < endMs, `still false: ${isSo}`);
    await sleep(5);
  }
}

/** Resolves once the node waits for the client. */
async function stalled(port: EtcdPort, metadata = {}): Promise<GrpcStream> {
  const stream = open(port, SHOP, metadata);
  stream.pause();
  await until(() => port.gateway.memory.bytesOf("etcd-buffers") > 64 * KIB);
  return stream;
}

/** Resolves with the chunks as one response, or with the error. */
async function merged(stream: GrpcStream) {
  stream.resume();
  const ended = await stream.ended;
  if (ended.code !== 0) return ended;
  const messages = await stream.take(RANGE_STREAM_RESPONSE, stream.messages.length);
  const chunks = messages.flatMap(({ range_response }) => range_response ?? []);
  for (const { header, more, count, kvs } of chunks.slice(0, -1)) {
    assert.deepEqual([header, more, count, kvs.length > 0], [undefined, false, 0, true]);
  }
  return { ...chunks.at(-1), kvs: chunks.flatMap(({ kvs }) => kvs) };
}

async function assertLikeRange(port: EtcdPort, request: Given<RangeRequest>): Promise<void> {
  const whole = await port.client.call("KV/Range", RANGE, request);
  assert.deepEqual(await merged(open(port, request)), { ...whole }, JSON.stringify(request));
}

test("the chunks of a stream together are the response of Range, and so are its errors", () =>
  withAccount(async (port) => {
    await fill(port, 600, 20);
    await fill(port, 2, 300 * KIB);
    for (const request of [
      ...[-1, 0, 1, 2, 251, 252, 253, 599, 600, 601].map((limit) => ({ ...SHOP, limit })),
      ...[-1, 1, 400, 9_999].map((revision) => ({ ...SHOP, revision, limit: 300 })),
      { ...SHOP, keys_only: true, sort_order: 1, serializable: true },
      { ...SHOP, count_only: true, limit: 1 },
      { ...SHOP, sort_order: 7 },
      { key: keyAt(100), range_end: "\0" },
      { key: keyAt(0) },
      { key: keyAt(0), keys_only: true },
      { key: "absent" },
      { key: "z", range_end: "a" },
      {},
    ]) {
      await assertLikeRange(port, request);
    }
  }));

test("many deleted keys make no empty chunk", () =>
  withAccount(async (port) => {
    await fill(port, 6_000, 0);
    await submitEach(port, 5_990, (key) => encodeDelete({ key }));
    const { revision } = port.gateway.reader;
    await fill(port, 1);
    await assertLikeRange(port, { ...SHOP, revision });
  }));

test("a stream has no other order, no bounds on revisions, and no JSON", () =>
  withAccount(async (port) => {
    for (const option of [{ sort_order: 2 }, { sort_target: 1 }, { min_mod_revision: 1 }]) {
      assert.equal((await open(port, { ...SHOP, ...option }).ended).code, 12);
    }
    const both = open(port, { ...SHOP, sort_order: 2, max_mod_revision: 9 });
    assert.match((await both.ended).text, /sort orders/u);
    const init = { method: "POST", body: '{"key":"AA=="}' };
    const response = await fetch(`${port.url}/etcdserverpb.KV/RangeStream`, init);
    assert.match(await response.text(), /needs gRPC/u);
  }));

test("a slow client holds one chunk, and reads one revision while others write", () =>
  withAccount(async (port) => {
    await fill(port);
    const before = await port.client.call("KV/Range", RANGE, SHOP);
    const stream = await stalled(port);
    await fill(port, 300, 1);
    await submitEach(port, 100, (key) => encodeDelete({ key }));
    for (let turn = 0; turn < 50; turn += 1) await nextTurn();
    assert.ok(port.gateway.memory.bytes < 300 * KIB);
    assert.deepEqual(await merged(stream), { ...before });
  }));

test("a compaction ends a stream only if it passes the stream's revision", () =>
  withAccount(async (port) => {
    await fill(port);
    for (const [ahead, code] of [
      [0, 0],
      [1, 11],
    ] as const) {
      const revision = port.gateway.reader.revision + ahead;
      const stream = await stalled(port);
      await fill(port, 2);
      await port.client.call("KV/Compact", [COMPACTION_REQUEST, HEADER_ONLY], { revision });
      stream.resume();
      assert.equal((await stream.ended).code, code);
    }
  }));

test("a stream that is cancelled or passes its deadline ends, and returns its memory", () =>
  withAccount(async (port) => {
    const { gateway } = port;
    const hasContinued = (): boolean => gateway.lastRead?.consistency === "stale";
    await fill(port);
    (await stalled(port)).reset();
    await until(() => hasContinued() && gateway.memory.bytes === 0);
    const late = await stalled(port, { "grpc-timeout": "1S" });
    await until(hasContinued);
    late.resume();
    assert.deepEqual([(await late.ended).code, late.messages.length], [4, 1]);
    await until(() => gateway.memory.bytes === 0);
  }));

test("a stream needs its token and the permission until its last chunk", () =>
  withAccount(async (port) => {
    const { gateway } = port;
    await fill(port);
    const { shop } = await requireToken(gateway);
    assert.equal((await open(port, SHOP).ended).text, "etcdserver: user name is empty");
    assert.equal((await open(port, SHOP, { token: shop }).ended).code, 0);
    const wider = open(port, { ...SHOP, range_end: "\0" }, { token: shop });
    assert.deepEqual([await wider.ended, wider.messages], [DENIED, []]);

    const revoked = await stalled(port, { token: shop });
    await change(gateway, revoke(2));
    assert.deepEqual(await merged(revoked), { code: 16, text: "etcdserver: invalid auth token" });

    await change(gateway, setRole("staff", [{ prefix: "shop/", may: ["read"] }]));
    const token = await giveToken(gateway, { name: "ann", roleNames: ["staff"] });
    const demoted = await stalled(port, { token });
    await change(gateway, setRole("staff", undefined));
    assert.deepEqual([await merged(demoted), demoted.messages.length], [DENIED, 1]);
  }));

test("every chunk counts for the token's bytes", () =>
  withAccount(async (port) => {
    // The last chunk has one record, which alone is within the limit.
    await fill(port, 251, 500);
    const { shop: token } = await requireToken(port.gateway);
    await change(
      port.gateway,
      setLimits(2, { bytesPerSecond: 2_000 }, () => 0),
    );
    assert.equal((await open(port, SHOP, { token }).ended).code, 0);
    assert.deepEqual(await open(port, SHOP, { token }).ended, TOO_MANY);
  }));

test("a large chunk waits while the node's memory is full, but not for ever", () =>
  withAccount(async (port) => {
    const { memory, clock } = port.gateway;
    await fill(port);
    // There are more rounds than turns, so a turn that is not returned blocks the test.
    for (const waitMs of [WAIT_MS_MAX + 100, 0, 0, 0, 0, 0]) {
      memory.count("etcd-buffers", memory.limits.bytes);
      const stream = open(port, SHOP);
      await until(() => memory.turns.isBlocked);
      await assertLikeRange(port, { ...SHOP, limit: 1 });
      clock.advance(waitMs);
      assert.equal(stream.messages.length, 0);
      memory.count("etcd-buffers", -memory.limits.bytes);
      clock.advance(100);
      const response = await merged(stream);
      assert.deepEqual(
        "kvs" in response ? response.kvs.length : response,
        waitMs > 0 ? TOO_MANY : 200,
      );
    }
  }));
