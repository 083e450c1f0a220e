import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeCompactBefore, encodeDelete, encodePut } from "../../../kv/index.ts";
import { type EtcdPort, withPort } from "../testing/etcd-port.ts";
import type { GrpcStream } from "../testing/grpc-client.ts";
import type { Given } from "../wire/message.ts";
import { WATCH_REQUEST, WATCH_RESPONSE, type WatchCreate } from "../wire/watch-messages.ts";

function put({ gateway }: EtcdPort, key: string, value: string): Promise<void> {
  return new Promise((resolve) => {
    gateway.submit({ command: encodePut({ key, value, type: "text" }), forward: true }, () =>
      resolve(),
    );
  });
}

function remove({ gateway }: EtcdPort, key: string): Promise<void> {
  return new Promise((resolve) =>
    gateway.submit({ command: encodeDelete({ key }), forward: true }, () => resolve()),
  );
}

function watch(stream: GrpcStream, create_request: Given<WatchCreate>): void {
  stream.send(WATCH_REQUEST, { create_request });
}

/** Takes messages until there were so many events, each as `ID TYPE KEY=VALUE@REVISION`. */
async function eventsOf(stream: GrpcStream, count: number): Promise<readonly string[]> {
  const found: string[] = [];
  while (found.length < count) {
    const [message] = await stream.take(WATCH_RESPONSE, 1);
    for (const { type, kv, prev_kv } of message?.events ?? []) {
      const previous = prev_kv === undefined ? "" : ` was ${prev_kv.value}`;
      const what = type === 0 ? `put ${kv?.key}=${kv?.value}` : `delete ${kv?.key}`;
      found.push(`${message?.watch_id} ${what}@${kv?.mod_revision}${previous}`);
    }
  }
  return found;
}

test("many watches share a stream, each with its own keys, filters and past", async () => {
  await withPort(async (port) => {
    await put(port, "a", "1");
    await put(port, "b", "1");
    const stream = port.client.open("Watch/Watch");
    watch(stream, { key: "a", start_revision: 1, prev_kv: true });
    watch(stream, { key: "a", range_end: "c", filters: [0], watch_id: 7 });
    watch(stream, { key: "a", start_revision: 5, watch_id: 9 });
    const created = await stream.take(WATCH_RESPONSE, 3);
    assert.deepEqual(
      created.map(({ watch_id, created: isCreated }) => [watch_id, isCreated]),
      [
        [0, true],
        [7, true],
        [9, true],
      ],
    );
    assert.deepEqual(await eventsOf(stream, 1), ["0 put a=1@2"]);
    await put(port, "a", "2");
    assert.deepEqual(await eventsOf(stream, 1), ["0 put a=2@4 was 1"]);
    await remove(port, "a");
    const last = await eventsOf(stream, 3);
    assert.deepEqual(
      last.toSorted((a, b) => (a < b ? -1 : 1)),
      ["0 delete a@5 was 2", "7 delete a@5", "9 delete a@5"],
    );
    stream.cancel();
  });
});

test("a refused watch says why, and a cancelled one gets nothing more", async () => {
  await withPort(async (port) => {
    const stream = port.client.open("Watch/Watch");
    watch(stream, { key: "b", range_end: "a" });
    watch(stream, { key: "a", watch_id: 3 });
    watch(stream, { key: "a", watch_id: 3 });
    stream.send(WATCH_REQUEST, { cancel_request: { watch_id: 3 } });
    const told = await stream.take(WATCH_RESPONSE, 4);
    assert.deepEqual(
      told.map(({ watch_id, canceled, cancel_reason }) => [watch_id, canceled, cancel_reason]),
      [
        [-1, true, "mvcc: watcher range is empty"],
        [3, false, ""],
        [-1, true, "mvcc: duplicate watch ID provided on the WatchStream"],
        [3, true, ""],
      ],
    );
    stream.cancel();
  });
});

test("progress is told behind all events up to its revision", async () => {
  await withPort(async (port) => {
    for (let at = 0; at < 2_000; at += 1) void put(port, "a", `${at}`);
    await put(port, "a", "last");
    const stream = port.client.open("Watch/Watch");
    watch(stream, { key: "a", start_revision: 1 });
    stream.send(WATCH_REQUEST, { progress_request: {} });
    let known = 1;
    for (;;) {
      const [message] = await stream.take(WATCH_RESPONSE, 1);
      if (message?.watch_id === -1) {
        assert.equal(message.header?.revision, 2_002);
        assert.equal(known, 2_002, "progress overtook an event");
        break;
      }
      for (const { kv } of message?.events ?? []) {
        assert.equal(kv?.mod_revision, known + 1);
        known += 1;
      }
    }
    stream.cancel();
  });
});

test("a compaction of the newest revisions cancels no watch that waits for them", async () => {
  await withPort(async (port) => {
    const stream = port.client.open("Watch/Watch");
    watch(stream, { key: "a", prev_kv: true });
    await stream.take(WATCH_RESPONSE, 1);
    for (const value of ["1", "2", "3"]) void put(port, "a", value);
    port.gateway.submit({ command: encodeCompactBefore(4), forward: true }, () => {});
    await put(port, "a", "4");
    assert.deepEqual(await eventsOf(stream, 4), [
      "0 put a=1@2",
      "0 put a=2@3 was 1",
      "0 put a=3@4 was 2",
      "0 put a=4@5 was 3",
    ]);
    stream.cancel();
  });
});

test("a client that does not read gets everything once it does", async () => {
  await withPort(async (port) => {
    const stream = port.client.open("Watch/Watch");
    watch(stream, { key: "a", range_end: "b" });
    await stream.take(WATCH_RESPONSE, 1);
    stream.pause();
    const value = "x".repeat(100_000);
    for (let at = 1; at <= 100; at += 1) await put(port, `a${at}`, value);
    stream.resume();
    const events = await eventsOf(stream, 100);
    assert.deepEqual(
      events.map((event) => event.slice(event.lastIndexOf("@"))),
      Array.from({ length: 100 }, (_, at) => `@${at + 2}`),
    );
    stream.cancel();
  });
});

test("watches of one key in several streams each get the events that they asked for", async () => {
  await withPort(async (port) => {
    await put(port, "a", "1");
    const wishes: readonly Given<WatchCreate>[] = [{}, { prev_kv: true }, { filters: [0] }, {}];
    const streams = wishes.map((wish) => {
      const stream = port.client.open("Watch/Watch");
      watch(stream, { key: "a", ...wish });
      return stream;
    });
    for (const stream of streams) await stream.take(WATCH_RESPONSE, 1);
    await put(port, "a", "2");
    await remove(port, "a");
    const plain = "0 put a=2@3";
    const deletion = "0 delete a@4";
    const wanted = [
      [plain, deletion],
      [`${plain} was 1`, `${deletion} was 2`],
      [deletion],
      [plain, deletion],
    ];
    for (const [at, stream] of streams.entries()) {
      const events = wanted[at] ?? [];
      assert.deepEqual(await eventsOf(stream, events.length), events);
      stream.cancel();
    }
  });
});

test(
  "a quiet watch that asks for progress gets it at the node's interval",
  { timeout: 30_000 },
  () =>
    withPort(
      async (port) => {
        await put(port, "other", "1");
        const stream = port.client.open("Watch/Watch");
        watch(stream, { key: "a", watch_id: 1 });
        watch(stream, { key: "a", watch_id: 2, progress_notify: true });
        await stream.take(WATCH_RESPONSE, 2);
        for (const { watch_id, header, events } of await stream.take(WATCH_RESPONSE, 2)) {
          assert.deepEqual([watch_id, header?.revision, events], [2, 2, []]);
        }
        stream.cancel();
      },
      { progressMs: 10 },
    ),
);
