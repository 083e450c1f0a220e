/**
 * The most that one request can make a node of 512 MiB encode: elements, jobs, keys and events of
 * text that escapes make six times as long.
 */
import { grpcPathOf } from "../../../../server/api/etcd/methods.ts";
import { PROTOBUF } from "../../../../server/api/etcd/wire/form.ts";
import { RANGE_REQUEST } from "../../../../server/api/etcd/wire/kv-messages.ts";
import { WATCH_REQUEST } from "../../../../server/api/etcd/wire/watch-messages.ts";
import { bytesOf } from "../../../../server/kv/utf8.ts";
import type { ClusterNode } from "../../support/cluster-process.ts";
import type { Attempt, Outcome } from "./attempt.ts";
import { requestOf, send } from "./redis.ts";
import { ask, grpc, inBothWays } from "./web.ts";

type Commands = readonly (readonly string[])[];

const MIB = 1024 * 1024;
/** The euro sign makes the text take two bytes for each character in the heap. */
const TEXT = bytesOf("€").padEnd(8 * MIB - 1_024, "\x01");
const BITMAP_BYTES = 7 * MIB;

function times<Item>(length: number, itemOf: (at: number) => Item): Item[] {
  return Array.from({ length }, (_, at) => itemOf(at));
}

async function execute(node: ClusterNode, commands: Commands): Promise<void> {
  const { kind, text } = await send(node, requestOf(commands));
  if (kind !== "answered") throw new Error(`${commands[0]?.[0]}: ${text}`);
}

/** Returns a function that replaces all data with what these commands write. */
function having(node: ClusterNode, commands: Commands): Attempt["prepare"] {
  let written: Promise<void> | undefined;
  return () => {
    written ??= execute(node, [["flushall"], ...commands]);
    return written;
  };
}

export async function* escapeAttempts(node: ClusterNode): AsyncIterable<Attempt> {
  yield* reads(node);
  yield* claims(node);
  yield* watches(node);
  yield* leases(node);
}

function* reads(node: ClusterNode): Iterable<Attempt> {
  const prepare = having(node, [
    ["set", "value", TEXT],
    ["hset", "hash", "f", TEXT],
    ["sadd", "set", TEXT],
    ["xadd", "stream", "*", ...times(500, (at) => (at % 2 ? TEXT.slice(0, 30_000) : `${at}`))],
    ["xadd", "job", "*", "f", TEXT],
    ...times(250, (at) => ["set", `long/${at}`.padEnd(16_383, "\x01").concat("/"), ""]),
  ]);
  const cases: (readonly [path: string, body?: unknown])[] = [
    ...["value", "hash"].map((prefix) => [`export?prefix=${prefix}`] as const),
    ...["hash", "set", "stream"].map((key) => [`collections/${key}`] as const),
    ["jobs/job/list?state=waiting"],
    ["keys?prefix=long/&limit=1000"],
    ["kv?prefix=long/&delimiter=/"],
    ["txn", { then: [{ op: "get", key: "value" }] }],
    ["redis", ["hgetall", "hash"]],
  ];
  for (const [path, body] of cases) {
    const [method, content] = body === undefined ? ["GET", ""] : ["POST", JSON.stringify(body)];
    yield* inBothWays(path, prepare, () => ask(node.client, method, `/v1/${path}`, content));
  }
  for (const command of ["hgetall", "dump"]) {
    yield* inBothWays(`Redis ${command}`, prepare, () =>
      send(node, requestOf([[command, "hash"]])),
    );
  }
  const range = PROTOBUF.encode(RANGE_REQUEST, { key: "value" });
  yield* inBothWays("KV/Range", prepare, () => grpc(node.etcd, grpcPathOf("KV/Range"), range));
  const reading = JSON.stringify({ success: [{ request_range: { key: btoa("value") } }] });
  yield* inBothWays("/v3/kv/txn", prepare, () => ask(node.etcd, "POST", "/v3/kv/txn", reading));
}

function* claims(node: ClusterNode): Iterable<Attempt> {
  const objects = `[${"{},".repeat(TEXT.length / 3 - 100)}{}]`;
  const entries = {
    text: ["value", TEXT],
    JSON: ["value", objects, "type", "json"],
    "other fields": [TEXT.slice(0, 4 * MIB), TEXT.slice(0, 3 * MIB)],
  };
  for (const [name, fields] of Object.entries(entries)) {
    const jobs = times(4, () => ["xadd", "q", "*", ...fields]);
    const claim = (): Promise<Outcome> => ask(node.client, "POST", "/v1/queues/q/claim", "");
    yield* inBothWays(`claim of ${name}`, () => having(node, jobs)(), claim);
  }
}

function* leases(node: ClusterNode): Iterable<Attempt> {
  const call = (path: string, body: object): Promise<Outcome> =>
    ask(node.etcd, "POST", `/v3/${path}`, JSON.stringify(body));
  let written: Promise<void> | undefined;
  const write = async (): Promise<void> => {
    await execute(node, [["flushall"]]);
    await call("lease/grant", { ID: 7, TTL: 3_600 });
    for (let at = 0; at < 1_000; at += 1) {
      const key = btoa(`${at}`.padEnd(16_384, "\x01"));
      const { kind, text } = await call("kv/put", { key, lease: 7 });
      if (kind !== "answered") throw new Error(`a key of the lease: ${text}`);
    }
  };
  const prepare = (): Promise<void> => {
    written ??= write();
    return written;
  };
  yield* inBothWays("leases/7", prepare, () => ask(node.client, "GET", "/v1/leases/7", ""));
  yield* inBothWays("/v3/lease/timetolive", prepare, () =>
    call("lease/timetolive", { ID: 7, keys: true }),
  );
}

/** One small command changes many large values. */
function* watches(node: ClusterNode): Iterable<Attempt> {
  const bitmaps = having(
    node,
    times(16, (at) => ["setrange", `day/${at + 10}`, `${BITMAP_BYTES}`, "\x01"]),
  );
  const expiring = (count: number): Commands => [
    ["multi"],
    ...times(count, (at) => ["expire", `day/${at + 10}`, "86400"]),
    ["exec"],
  ];
  const keys = { key: "day/", range_end: "day0" };
  const http = (query: string) => () => fetch(`http://${node.client}/v1/watch?${query}`);
  const create_request = { key: btoa(keys.key), range_end: btoa(keys.range_end), prev_kv: true };
  const body = JSON.stringify({ create_request });
  const etcd = () => fetch(`http://${node.etcd}/v3/watch`, { method: "POST", body });
  const revision = async (): Promise<number> => {
    // The status of a follower may lack the last write.
    const { text } = await ask(node.client, "GET", "/v1/kv?count=true", "", true);
    return JSON.parse(text).revision;
  };
  // With their previous values, 3 bitmaps just fit into the account. A connection holds 8 as JSON,
  // and 11 as protobuf.
  for (const count of [3, 8, 16]) {
    const change = () => execute(node, expiring(count));
    const end = count < 16 ? /\]\}\}\n/u : /"canceled"/u;
    yield* watching(`/v3/watch of ${count} bitmaps`, bitmaps, etcd, change, end);
  }
  for (const count of [3, 11, 16]) {
    const change = () => execute(node, expiring(count));
    let start_revision = 0;
    const prepare = async (): Promise<void> => {
      await bitmaps();
      await change();
      start_revision = await revision();
    };
    yield* inBothWays(`Watch/Watch of ${count} earlier bitmaps`, prepare, () => {
      const past = { create_request: { ...keys, prev_kv: true, start_revision } };
      return grpc(node.etcd, grpcPathOf("Watch/Watch"), PROTOBUF.encode(WATCH_REQUEST, past));
    });
  }
  const change = () => execute(node, expiring(16));
  yield* watching("watch of 16 bitmaps", bitmaps, http("prefix=day/"), change, /"part":2/u);
  // A poll of 13 is collected before it is sent.
  for (const count of [13, 16]) {
    let path = "";
    const prepare = async (): Promise<void> => {
      await bitmaps();
      await execute(node, expiring(count));
      path = `/v1/watch?prefix=day/&wait=60s&from=${(await revision()) - 1}`;
    };
    const poll = async (): Promise<Outcome> => {
      const response = await fetch(`http://${node.client}${path}`);
      if (!response.ok || response.body === null) {
        return { kind: "refused", text: await response.text() };
      }
      return readUpTo(response.body.getReader(), /\],"revision":\d+\}\n/u);
    };
    yield { title: `long poll of ${count} bitmaps`, way: "alone", prepare, send: poll };
  }
  const names = times(1_500, (at) => `page/${at}`);
  const pages = () =>
    having(
      node,
      names.map((key) => ["setrange", key, "65535", "\x01"]),
    )();
  const deletion = () => execute(node, [["del", ...names]]);
  const previous = http("prefix=page/&prev=true");
  yield* watching("watch of 1,500 previous values", pages, previous, deletion, /"part":20/u);
}

/** The change is made once, when all watches of a crowd have begun. A watch reads up to `end`. */
function watching(
  title: string,
  write: Attempt["prepare"],
  open: () => Promise<Response>,
  change: () => Promise<void>,
  end: RegExp,
): Iterable<Attempt> {
  let opened: Promise<unknown>[] = [];
  let changed: Promise<void> | undefined;
  const prepare = (): Promise<void> => {
    opened = [];
    changed = undefined;
    return write();
  };
  return inBothWays(title, prepare, async () => {
    const begun = open().then(async ({ body }) => {
      const reader = body?.getReader();
      if (reader === undefined) throw new Error("a watch has a body");
      await readUpTo(reader, /"created"|event: synced/u);
      return reader;
    });
    opened.push(begun);
    const reader = await begun;
    changed ??= Promise.all(opened).then(change);
    const [outcome] = await Promise.all([readUpTo(reader, end), changed]);
    if (outcome.kind === "answered") await reader.cancel();
    return outcome;
  });
}

async function readUpTo(
  reader: ReadableStreamDefaultReader<Uint8Array>,
  end: RegExp,
): Promise<Outcome> {
  try {
    for (let seen = ""; !end.test(seen); ) {
      const { done, value } = await reader.read();
      if (done) return { kind: "lost", text: "the watch has ended" };
      seen = seen.slice(-20) + Buffer.from(value).toString("latin1");
    }
    return { kind: "answered", text: "" };
  } catch (error) {
    return { kind: "lost", text: `${error}` };
  }
}
