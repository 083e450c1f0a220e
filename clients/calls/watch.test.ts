import assert from "node:assert/strict";
import { test } from "node:test";
import { CLUSTER_HEADER } from "../contract.ts";
import { AbortedError, ClientClosedError, CompactedError } from "../errors.ts";
import { KvClient } from "../kv-client.ts";
import type { WatchOptions } from "../options.ts";
import { FakeClock } from "../testing/fake-clock.ts";
import { FakeCluster, failure } from "../testing/fake-cluster.ts";
import { harness, rejection } from "../testing/harness.ts";
import type { Fetch, FetchResponse, StreamReader } from "../transport/http-try.ts";
import type { WatchEvent } from "./watch-message.ts";

/** The events on a connection, which then ends or hangs. */
interface Script {
  readonly events: readonly string[];
  readonly hangs?: boolean;
  readonly chunkBytes?: number;
}

function event(name: string, data: object): string {
  return `event: ${name}\ndata: ${JSON.stringify(data)}\n\n`;
}

function change(revision: number, more: object = {}): string {
  const put = { type: "put", cause: "write", key: `k${revision}`, value: "é", valueType: "text" };
  const changes = [{ ...put, createRevision: revision, version: 1 }];
  return event("change", { revision, time: 0, changes, ...more });
}

class Connection implements StreamReader {
  readonly #chunks: Uint8Array[];
  readonly #hangs: boolean;
  #end: () => void = () => {};
  isCancelled = false;

  /** The pieces end within characters, lines and events. */
  constructor({ events, hangs = false, chunkBytes = 7 }: Script) {
    const bytes = Buffer.from(events.join(""));
    this.#chunks = Array.from({ length: Math.ceil(bytes.length / chunkBytes) }, (_, n) =>
      bytes.subarray(n * chunkBytes, (n + 1) * chunkBytes),
    );
    this.#hangs = hangs;
  }

  async read(): Promise<{ readonly value?: Uint8Array | undefined }> {
    const value = this.#chunks.shift();
    if (value === undefined && this.#hangs && !this.isCancelled) {
      await new Promise<void>((resolve) => {
        this.#end = resolve;
      });
    }
    return { value };
  }

  async cancel(): Promise<void> {
    this.isCancelled = true;
    this.#end();
  }
}

function streamOf(reader: StreamReader): FetchResponse {
  return {
    status: 200,
    headers: { get: (name) => (name === CLUSTER_HEADER ? "the-cluster" : null) },
    text: async () => "",
    arrayBuffer: async () => new ArrayBuffer(0),
    body: { getReader: () => reader },
  };
}

function signalAt(clock: FakeClock, delayMs: number): AbortSignal {
  const controller = new AbortController();
  clock.after(delayMs, () => controller.abort());
  return controller.signal;
}

function clientOf(...scripts: readonly Script[]) {
  const asked: string[] = [];
  const connections: Connection[] = [];
  const clock = new FakeClock();
  const cluster = new FakeCluster("n1:8001");
  const fetch: Fetch = async (url, init) => {
    if (!url.includes("/v1/watch")) return cluster.fetch(url, init);
    const script = scripts[asked.length];
    asked.push(url.replace(/^http:\/\/(n\d):8001/u, "$1"));
    if (script === undefined) throw new TypeError("refused");
    const connection = new Connection(script);
    connections.push(connection);
    return streamOf(connection);
  };
  const kv = new KvClient({ endpoints: ["n1:8001", "n2:8001"], fetch, clock, random: () => 0 });
  return { kv, clock, cluster, asked, connections };
}

async function take(
  { kv, clock }: Pick<ReturnType<typeof clientOf>, "kv" | "clock">,
  options: WatchOptions,
  count: number,
): Promise<readonly WatchEvent[]> {
  const told: WatchEvent[] = [];
  const all = async () => {
    for await (const each of kv.watch(options)) if (told.push(each) >= count) break;
  };
  await clock.settle(all());
  return told;
}

const UNUSUAL_VALUES = {
  "the line separators of Unicode": "a\u2028b\u2029c",
  "12 MiB of text beyond Latin-1": `€${"x".repeat(12 * 1024 * 1024)}`,
};
for (const [title, value] of Object.entries(UNUSUAL_VALUES)) {
  test(`a watch delivers a value with ${title}`, async () => {
    const put = { type: "put", cause: "write", key: "k", value, valueType: "text" };
    const changes = [{ ...put, createRevision: 5, version: 1 }];
    const events = [change(5, { changes }), change(6)];
    const [told] = await take(clientOf({ events, chunkBytes: 65_536 }), { from: 4 }, 1);
    const [first] = told?.kind === "change" ? told.changes : [];
    assert.ok(first?.type === "put" && first.entry.value === value, "the value is missing");
  });
}

test("a watch goes on behind what it told, on another node", async () => {
  const client = clientOf(
    { events: [event("synced", { revision: 4 }), change(5)] },
    { events: [event("progress", { revision: 7 })] },
    { events: [change(8)], hangs: true },
  );
  const told = await take(client, { prefix: "k" }, 3);
  assert.deepEqual(
    told.map((each) => [each.kind, "revision" in each && each.revision]),
    [
      ["synced", 4],
      ["change", 5],
      ["change", 8],
    ],
  );
  assert.deepEqual(client.asked, [
    "n1/v1/watch?prefix=k&from=0",
    "n2/v1/watch?prefix=k&from=5",
    "n1/v1/watch?prefix=k&from=7",
  ]);
  assert(client.connections.at(-1)?.isCancelled, "leaving the loop closes the connection");
});

test("a revision in parts is told once and whole", async () => {
  const client = clientOf(
    { events: [change(9, { part: 1, last: false }), change(9, { part: 2, last: false })] },
    { events: [change(9, { part: 1, last: false }), change(9, { part: 2, last: true })] },
  );
  const [told] = await take(client, { from: 8 }, 1);
  assert.equal(told?.kind === "change" && told.changes.length, 2);
  assert.deepEqual(client.asked, ["n1/v1/watch?from=8", "n2/v1/watch?from=8"]);
});

test("the parts of a revision that is then compacted never reach the caller", async () => {
  const cut = [change(9, { part: 1, last: false }), event("compacted", { oldestRevision: 50 })];
  const error = await rejection(take(clientOf({ events: cut }), { from: 8 }, 1));
  assert(error instanceof CompactedError);
  const anew = [event("reset", {}), event("synced", { revision: 60 }), change(61)];
  const told = await take(clientOf({ events: [...cut, ...anew] }), { from: 8, snapshot: true }, 3);
  assert.deepEqual(
    told.map((one) => (one.kind === "change" ? one.changes.map(({ key }) => key) : one.kind)),
    ["reset", "synced", ["k61"]],
  );
});

test("a snapshot that was cut off begins anew, and the caller is told", async () => {
  const record = { ...JSON.parse(change(3).slice(20)).changes[0], revision: 3 };
  const page = event("change", { revision: 6, snapshot: true, changes: [record] });
  const client = clientOf(
    { events: [page] },
    { events: [page, event("synced", { revision: 6 }), change(7)] },
    { events: [event("compacted", { oldestRevision: 50 }), event("reset", {}), page] },
  );
  const told = await take(client, { snapshot: true }, 7);
  assert.deepEqual(
    told.map(({ kind }) => kind),
    ["snapshot", "reset", "snapshot", "synced", "change", "reset", "snapshot"],
  );
  assert.deepEqual(client.asked, [
    "n1/v1/watch?snapshot=true",
    "n2/v1/watch?snapshot=true",
    "n1/v1/watch?from=7&snapshot=true",
  ]);
});

test("who missed something and wants no snapshot is told so", async () => {
  const client = clientOf({ events: [event("compacted", { oldestRevision: 50 })] });
  const error = await rejection(take(client, { from: 3 }, 1));
  assert(error instanceof CompactedError);
  assert.equal(error.oldestRevision, 50);
  assert.match(error.message, /^changes are missing/u);
  const stranger = clientOf({ events: [event("compacted", { oldestRevision: 0 })] });
  const beyond = await rejection(take(stranger, { from: 9 }, 1));
  assert(beyond instanceof CompactedError);
  assert.match(beyond.message, /^revision 9 does not exist in this cluster yet/u);
});

test("a watch from a revision that the cluster lacks ends with a CompactedError", async () => {
  const { client, clock, cluster } = harness();
  cluster.fault = () => failure("UNKNOWN_REVISION");
  const error = await clock.settle(rejection(client.watch({ from: 9 }).next()));
  assert(error instanceof CompactedError);
  assert.match(error.message, /^revision 9 does not exist in this cluster yet/u);
});

test("a silent connection, and a node without a leader, are left for another node", async () => {
  const client = clientOf(
    { events: [":\n\n"], hangs: true },
    { events: [event("synced", { revision: 1 })], hangs: true },
    { events: [event("progress", { revision: 1, leader: false })], hangs: true },
    { events: [change(2)] },
  );
  const told = await take(client, {}, 2);
  assert.deepEqual(
    told.map(({ kind }) => kind),
    ["synced", "change"],
  );
  assert(client.connections.slice(0, 3).every(({ isCancelled }) => isCancelled));
  assert.equal(Math.round(client.clock.now()), 5_000 + 15_000);
});

test("a watch leaves a node that hangs after two seconds", async () => {
  const client = clientOf(
    { events: [event("synced", { revision: 1 })], hangs: true },
    { events: [change(2)] },
  );
  client.cluster.fault = ({ endpoint }) => (endpoint.includes("n1") ? "hang" : undefined);
  await take(client, { from: 0 }, 2);
  assert.deepEqual(client.asked, ["n1/v1/watch?from=0", "n2/v1/watch?from=1"]);
  assert.equal(Math.round(client.clock.now()), 2_000);
});

test("the silent watches of a client share their health checks", async () => {
  const silent = { events: [event("synced", { revision: 1 })], hangs: true };
  const client = clientOf(...Array<Script>(20).fill(silent));
  const signal = signalAt(client.clock, 10_000);
  const watches = Array.from({ length: 20 }, async (_, at) => {
    await new Promise<void>((resolve) => client.clock.after(100 * at, resolve));
    const watch = client.kv.watch({ signal });
    await watch.next();
    await assert.rejects(watch.next(), AbortedError);
  });
  await client.clock.settle(Promise.all(watches));
  const checks = client.cluster.seen.filter(({ path }) => path === "/livez").length;
  assert.ok(checks >= 4 && checks <= 10, `${checks} checks in ten seconds`);
});

for (const json of ["value", "text"] as const) {
  test(`a first event may take a minute to arrive: json is ${json}`, async () => {
    const clock = new FakeClock();
    const connection = new Connection({ events: [change(5)], hangs: true });
    const slow: StreamReader = {
      read: async () => {
        await new Promise<void>((resolve) => clock.after(3_000, resolve));
        return connection.isCancelled ? {} : await connection.read();
      },
      cancel: () => connection.cancel(),
    };
    const fetch: Fetch = async () => streamOf(slow);
    // The client loads this module, for which the fake clock would not wait.
    await import("../encoding/json-text.ts");
    const kv = new KvClient({ endpoints: "n1:8001", fetch, clock, json });
    const [told] = await take({ kv, clock }, { from: 4, signal: signalAt(clock, 120_000) }, 1);
    assert.equal(told?.kind, "change");
    assert.ok(clock.now() > 60_000);
  });
}

test("an AbortSignal and the end of the client end a watch that waits", async () => {
  const scripts = { events: [event("synced", { revision: 1 })], hangs: true };
  const aborted = clientOf(scripts);
  const controller = new AbortController();
  const ended = rejection(take(aborted, { signal: controller.signal }, 2));
  await aborted.clock.idle();
  controller.abort();
  assert((await ended) instanceof AbortedError);
  const closed = clientOf(scripts);
  const over = rejection(take(closed, {}, 2));
  await closed.clock.idle();
  await closed.kv.close();
  assert((await over) instanceof ClientClosedError);
});
