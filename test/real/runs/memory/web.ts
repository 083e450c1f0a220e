/** The calls of etcd, in both forms, and the routes of HTTP, each alone and from many clients. */
import { request as httpRequest } from "node:http";
import { connect } from "node:http2";
import { ETCD_LIMITS } from "../../../../server/api/etcd/limits.ts";
import { grpcPathOf, REST_PATHS } from "../../../../server/api/etcd/methods.ts";
import { JSON_FORM, PROTOBUF } from "../../../../server/api/etcd/wire/form.ts";
import * as kv from "../../../../server/api/etcd/wire/kv-messages.ts";
import type { Given, MessageType } from "../../../../server/api/etcd/wire/message.ts";
import { ROUTES } from "../../../../server/api/http/app.ts";
import type { ClusterNode } from "../../support/cluster-process.ts";
import { type Attempt, MANY, type Outcome, SILENCE_MS, VALUE_BYTES } from "./attempt.ts";

/** Streams and waits for a lock need not end, so they count as answered after this silence. */
const QUIET_MS = 3_000;
const STREAMS = /watch|observe|keepalive|campaign|lock\/lock/iu;
/** Escapes make these six times as long in JSON. */
const VALUE = "\x01".repeat(VALUE_BYTES - 16);
const LARGE_VALUES = 14;
/** A body with a few more values is refused before it is parsed. */
const JSON_VALUES = 1_048_000;
/** In a path, this stands for the revision at which the history begins. */
const OLDEST = "OLDEST";

export function* inBothWays(
  title: string,
  prepare: Attempt["prepare"],
  send: Attempt["send"],
): Iterable<Attempt> {
  for (const way of ["alone", "crowd"] as const) yield { title, way, prepare, send };
}

function* malformed(attempts: Iterable<Attempt>): Iterable<Attempt> {
  for (const attempt of attempts) yield { ...attempt, isMalformed: true };
}

function times<Item>(length: number, itemOf: (at: number) => Item): Item[] {
  return Array.from({ length }, (_, at) => itemOf(at));
}

/** Creates large values below `large/` and small ones below `small/`, unless they are there. */
async function fill({ client }: ClusterNode): Promise<void> {
  const has = async (key: string): Promise<boolean> =>
    (await ask(client, "GET", `/v1/kv?prefix=${key}&count=true`, "", true)).text.includes(
      '"count":1',
    );
  const write = async (method: string, path: string, body: string): Promise<void> => {
    const { kind, text } = await ask(client, method, path, body);
    if (kind !== "answered") throw new Error(`${method} ${path}: ${text}`);
  };
  for (let at = 0; at < LARGE_VALUES; at += 1) {
    // Escapes take long, and memory is held for one value at a time.
    const value = at < 2 ? VALUE : "v".repeat(VALUE.length);
    if (!(await has(`large/${at}/`))) await write("PUT", `/v1/kv/large/${at}/`, value);
  }
  if (await has("small/0/")) return;
  for (let from = 0; from < MANY / 2; from += 1_000) {
    const then = times(1_000, (at) => ({ op: "put", key: `small/${from + at}/`, value: "v" }));
    await write("POST", "/v1/txn", JSON.stringify({ then }));
  }
}

export async function* httpAttempts(node: ClusterNode): AsyncIterable<Attempt> {
  const json = JSON.stringify;
  const large = (at: number): string => `large/${at % LARGE_VALUES}/`;
  const items = times(1_000, (at) => ({ name: `${at}`, value: "v".repeat(4_000) }));
  const cases: readonly (readonly [method: string, path: string, body?: string])[] = [
    ["GET", `/v1/kv/${large(0)}`],
    ["PUT", `/v1/kv/${large(0)}`, VALUE],
    ["GET", `/v1/kv/${large(0)}?history=true`],
    ...["kv", "keys", "export"].map((name) => ["GET", `/v1/${name}?prefix=large/`] as const),
    ["GET", "/v1/kv?prefix=small/&limit=10000"],
    ["GET", "/v1/keys?prefix=small/&limit=1000"],
    ["GET", "/v1/watch?prefix=&snapshot=true"],
    ["GET", `/v1/watch?prefix=&from=${OLDEST}`],
    ["GET", `/v1/watch?prefix=&from=${OLDEST}&wait=30s`],
    ["POST", "/v1/txn", json({ then: times(1_000, (at) => ({ op: "get", key: large(at) })) })],
    [
      "POST",
      "/v1/txn",
      json({
        then: [
          { op: "put", key: "d", value: times(JSON_VALUES, () => 0) },
          { op: "range", prefix: "large/" },
        ],
      }),
    ],
    ["POST", "/v1/txn", json({ then: times(JSON_VALUES, () => ({})) })],
    ["POST", "/v1/collections/hash", json({ type: "hash", add: items })],
    ["GET", "/v1/collections/hash?limit=1000"],
    ["POST", "/v1/queues/jobs", "v".repeat(VALUE_BYTES / 4)],
    ["POST", "/v1/queues/jobs/claim?limit=100"],
    ["DELETE", "/v1/kv?prefix=small/"],
  ];
  const prepare = (): Promise<void> => fill(node);
  for (const [method, path, content = ""] of cases) {
    yield* inBothWays(`${method} ${path} (${content.length} bytes)`, prepare, async () => {
      const whole = path.includes(OLDEST) ? path.replace(OLDEST, await oldestOf(node)) : path;
      return await ask(node.client, method, whole, content);
    });
  }
  // A body of many empty objects costs the most to parse.
  const body = json(times(JSON_VALUES, () => ({})));
  for (const { method, path: route } of ROUTES) {
    const path = route.replace(/:\w+/u, "9");
    const content = method === "GET" || method === "DELETE" ? "" : body;
    const send = (): Promise<Outcome> => ask(node.client, method, path, content);
    yield* malformed(inBothWays(`${method} ${path} (${content.length} bytes)`, prepare, send));
  }
}

async function oldestOf({ client }: ClusterNode): Promise<string> {
  const { text } = await ask(client, "GET", "/v1/watch?key=none&from=0&wait=1s", "");
  return /"oldestRevision":(\d+)/u.exec(text)?.[1] ?? "0";
}

export async function* etcdAttempts(node: ClusterNode): AsyncIterable<Attempt> {
  const { requestBytesMax, operationsMax } = ETCD_LIMITS;
  function* call<Message>(
    name: string,
    note: string,
    type: MessageType<Message>,
    message: Given<Message>,
  ): Iterable<Attempt> {
    const framed = Buffer.from(PROTOBUF.encode(type, message));
    const text = JSON_FORM.encode(type, message);
    const [path = ""] = REST_PATHS[name] ?? [];
    const prepare = (): Promise<void> => fill(node);
    yield* inBothWays(`${name} ${note}`, prepare, () => grpc(node.etcd, grpcPathOf(name), framed));
    // Both forms wait in the same queues, so one crowd is enough.
    const send = (): Promise<Outcome> => ask(node.etcd, "POST", path, text);
    yield { title: `${path} ${note}`, way: "alone", prepare, send };
  }
  const value = "v".repeat(requestBytesMax - 1_024);
  const put = { request_put: { key: "d", value: "v" } };
  const one = { key: "large/0/" };
  for (const name of ["large", "small"]) {
    const keys = { key: `${name}/`, range_end: `${name}0` };
    const range = { request_range: keys };
    yield* call("KV/Range", name, kv.RANGE_REQUEST, keys);
    yield* call("KV/Range", `${name} sorted`, kv.RANGE_REQUEST, {
      ...keys,
      sort_order: 2,
      sort_target: 4,
    });
    yield* call("KV/Txn", `reads ${name}`, kv.TRANSACTION_REQUEST, { success: [range, range] });
    yield* call("KV/Txn", `writes, reads ${name}`, kv.TRANSACTION_REQUEST, {
      success: [put, range],
    });
    yield* call("KV/DeleteRange", name, kv.DELETE_REQUEST, { ...keys, prev_kv: true });
  }
  const seven = times(7, () => ({ request_range: one }));
  yield* call("KV/Txn", "reads 7 values", kv.TRANSACTION_REQUEST, { success: seven });
  yield* call("KV/Txn", "writes, reads 7 values", kv.TRANSACTION_REQUEST, {
    success: [put, ...seven],
  });
  const puts = (outer: number) =>
    times(operationsMax / 2, (at) => ({ request_put: { key: `d/${outer}/${at}`, value: "v" } }));
  const success = times(operationsMax / 2 - 1, (at) => ({ request_txn: { success: puts(at) } }));
  yield* call("KV/Txn", "nested", kv.TRANSACTION_REQUEST, { success });
  yield* call("KV/Put", "", kv.PUT_REQUEST, { key: "d", value, prev_kv: true });
  // The second field of every message gets the largest value, if it can take one.
  for (const name of Object.keys(REST_PATHS))
    yield* malformed(call(name, "with a value", kv.PUT_REQUEST, { value }));
}

export function ask(
  address: string,
  method: string,
  path: string,
  body: string | Buffer,
  keeps = false,
): Promise<Outcome> {
  return new Promise((resolve) => {
    const request = httpRequest(`http://${address}${path}`, {
      method,
      agent: false,
      timeout: STREAMS.test(path) ? QUIET_MS : SILENCE_MS,
    });
    const end = (kind: Outcome["kind"], text: string): void => {
      resolve({ kind, text });
      request.destroy();
    };
    request.on("response", (response) => {
      const { statusCode = 0 } = response;
      const isRefused = statusCode >= 400;
      let text = "";
      response.on("data", (chunk) => {
        if (isRefused || keeps) text += chunk;
      });
      const done = (): void =>
        end(statusCode === 504 ? "lost" : isRefused ? "refused" : "answered", text);
      response.on("end", done);
      response.on("error", ({ message }) => end("lost", message));
    });
    request.on("timeout", () => end(STREAMS.test(path) ? "answered" : "lost", "silence"));
    request.on("error", ({ message }) => end("lost", message));
    request.end(body);
  });
}

export function grpc(address: string, path: string, message: Buffer): Promise<Outcome> {
  return new Promise((resolve) => {
    const session = connect(`http://${address}`, { maxSessionMemory: 100 });
    const end = (kind: Outcome["kind"], text: string): void => {
      resolve({ kind, text });
      session.destroy();
    };
    const headers = { ":method": "POST", ":path": path, "content-type": "application/grpc" };
    const stream = session.request({ ...headers, te: "trailers" });
    const status = (received: Readonly<Record<string, unknown>>): void => {
      const text = `${received["grpc-message"] ?? ""}`;
      if (received["grpc-status"] === undefined) return;
      end(text === "" ? "answered" : /timed out/u.test(text) ? "lost" : "refused", text);
    };
    stream.on("response", status).on("trailers", status).resume();
    stream.on("close", () => end("lost", "the stream was closed"));
    if (STREAMS.test(path)) stream.setTimeout(QUIET_MS, () => end("answered", ""));
    else stream.setTimeout(SILENCE_MS, () => end("lost", "no answer"));
    for (const source of [session, stream]) source.on("error", (error) => end("lost", `${error}`));
    stream.end(message);
  });
}
