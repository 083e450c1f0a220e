/** Large events and reads of etcd's clients, within the account of memory. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { encodeTransaction } from "../../../kv/index.ts";
import { SystemClock } from "../../../platform/clock.ts";
import type { MemoryAccount } from "../../../platform/memory-account.ts";
import { accountOf, fill } from "../../../platform/testing/accounts.ts";
import { ETCD_LIMITS } from "../limits.ts";
import { type EtcdPort, withPort } from "../testing/etcd-port.ts";
import { JSON_FORM, PROTOBUF } from "../wire/form.ts";
import {
  PUT_REQUEST,
  PUT_RESPONSE,
  RANGE_REQUEST,
  RANGE_RESPONSE,
  TRANSACTION_REQUEST,
  TRANSACTION_RESPONSE,
} from "../wire/kv-messages.ts";
import {
  GRANT_REQUEST,
  GRANT_RESPONSE,
  TIME_TO_LIVE_REQUEST,
  TIME_TO_LIVE_RESPONSE,
} from "../wire/lease-messages.ts";
import { WATCH_REQUEST, WATCH_RESPONSE } from "../wire/watch-messages.ts";
import { SharedMessage } from "./shared-message.ts";

const VALUE = "\xff\x01".repeat(150_000);
const PLAIN = { condition: { kind: "none" }, expiry: { kind: "none" } } as const;

function withAccount(use: (port: EtcdPort, memory: MemoryAccount) => Promise<void>): Promise<void> {
  const memory = accountOf(new SystemClock(), 1_000_000);
  const raised = (port: EtcdPort): Promise<void> => {
    return use(port, memory);
  };
  return withPort(raised, { memory });
}

function limitConnections(context: TestContext, bytes: number): void {
  const { connectionBytesMax } = ETCD_LIMITS;
  Object.assign(ETCD_LIMITS, { connectionBytesMax: bytes });
  context.after(() => Object.assign(ETCD_LIMITS, { connectionBytesMax }));
}

/** Writes the keys at one revision. */
function put({ gateway }: EtcdPort, keys: string, value = VALUE): Promise<unknown> {
  const whenMet = [...keys].map(
    (key) => ({ ...PLAIN, kind: "put", key, value, type: "binary", wantPrevious: false }) as const,
  );
  const command = encodeTransaction({ compares: [], whenMet, otherwise: [] }, {});
  return new Promise((resolve) => gateway.submit({ command, forward: true }, resolve));
}

async function watch({ client }: EtcdPort, key: string, range_end = "", fragment = false) {
  const stream = client.open("Watch/Watch");
  stream.send(WATCH_REQUEST, { create_request: { key, range_end, fragment } });
  await stream.take(WATCH_RESPONSE, 1);
  return stream;
}

/** The answer follows everything that the port had to send before. */
function roundTrip({ client }: EtcdPort): Promise<unknown> {
  return client.call("KV/Range", [RANGE_REQUEST, RANGE_RESPONSE], { key: "none" });
}

test("large events are encoded in pieces, with the bytes of one message", () => {
  const events = ["a", "", VALUE, "b"].map((value) => ({ kv: { key: "k", value } }));
  const response = { header: { revision: 3 }, watch_id: 2, fragment: true, events };
  for (const form of [PROTOBUF, JSON_FORM]) {
    const message = new SharedMessage().encode(form, response);
    assert("pieces" in message && message.pieces.length > 1);
    assert.ok(Buffer.concat(message.pieces).equals(form.encode(WATCH_RESPONSE, response)));
  }
  const { events: shown } = JSON.parse(JSON_FORM.encode(WATCH_RESPONSE, response).toString());
  assert.ok(shown[2].kv.value === btoa(VALUE));
});

const MANY_KEYS = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefgh";

test("a revision that is larger than the account arrives whole, or in fragments", () =>
  withAccount(async (port) => {
    const whole = await watch(port, "A", "z");
    const divided = await watch(port, "A", "z", true);
    await Promise.all([put(port, MANY_KEYS), put(port, "i", "later")]);
    const revision = port.gateway.reader.revision - 1;
    const [message, later] = await whole.take(WATCH_RESPONSE, 2);
    const fragments = [...(await divided.take(WATCH_RESPONSE, 1))];
    while (fragments.at(-1)?.fragment) fragments.push(...(await divided.take(WATCH_RESPONSE, 1)));
    assert.ok(fragments.every(({ events }) => events.length > 0 && events.length <= 5));
    for (const events of [message?.events, fragments.flatMap(({ events }) => events)]) {
      assert.equal(events?.map(({ kv }) => kv?.value === VALUE && kv.key).join(""), MANY_KEYS);
    }
    assert.deepEqual([message?.header?.revision, later?.events[0]?.kv?.key], [revision, "i"]);
  }));

test("a revision that no connection can hold ends only the watches that need all of it", (t) => {
  limitConnections(t, 1_200_000);
  return withAccount(async (port) => {
    const all = await watch(port, "a", "z");
    const last = await watch(port, "d", "z");
    await put(port, "abcde");
    const [ended] = await all.take(WATCH_RESPONSE, 1);
    const revision = port.gateway.reader.revision;
    assert.deepEqual([ended?.canceled, ended?.compact_revision], [true, revision + 1]);
    const [told] = await last.take(WATCH_RESPONSE, 1);
    assert.deepEqual(
      told?.events.map(({ kv }) => [kv?.key, kv?.value === VALUE]),
      [
        ["d", true],
        ["e", true],
      ],
    );
  });
});

test("a watch that has caught up gets no revision that its connection cannot hold", (t) => {
  limitConnections(t, 500_000);
  return withAccount(async (port) => {
    const all = await watch(port, "a", "z");
    await put(port, "abc");
    const [ended] = await all.take(WATCH_RESPONSE, 1);
    assert.equal(ended?.compact_revision, port.gateway.reader.revision + 1);
  });
});

test("a large event and a large read wait for room, and a small event does not", () =>
  withAccount(async (port, memory) => {
    const large = await watch(port, "a");
    const small = await watch(port, "b");
    const holding = fill(memory, "etcd-buffers");
    await put(port, "a");
    let isRead = false;
    const success = [{ request_range: { key: "a" } }];
    const types = [TRANSACTION_REQUEST, TRANSACTION_RESPONSE] as const;
    const reading = port.client.call("KV/Txn", types, { success }).finally(() => {
      isRead = true;
    });
    await put(port, "b", "v");
    await small.take(WATCH_RESPONSE, 1);
    for (const _ of [1, 2]) await roundTrip(port);
    assert.deepEqual([large.messages.length, isRead], [0, false]);
    holding.close();
    const [told] = await large.take(WATCH_RESPONSE, 1);
    assert.ok(told?.events[0]?.kv?.value === VALUE);
    assert.ok(JSON.stringify(await reading).length > VALUE.length);
  }));

test("the many keys of a lease are refused while the account is full", () =>
  withAccount(async ({ client }, memory) => {
    await client.call("Lease/LeaseGrant", [GRANT_REQUEST, GRANT_RESPONSE], { ID: 7, TTL: 60 });
    for (const first of "abcde") {
      const key = first.repeat(16_000);
      await client.call("KV/Put", [PUT_REQUEST, PUT_RESPONSE], { key, lease: 7 });
    }
    const types = [TIME_TO_LIVE_REQUEST, TIME_TO_LIVE_RESPONSE] as const;
    const ask = async () =>
      JSON.stringify(await client.call("Lease/LeaseTimeToLive", types, { ID: 7, keys: true }));
    const holding = fill(memory, "etcd-buffers");
    assert.match(await ask(), /too many requests/u);
    holding.close();
    assert.ok((await ask()).length > 80_000);
  }));
