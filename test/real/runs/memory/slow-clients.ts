/**
 * All kinds of slow clients at once, on the three ports of a node that holds 100 MB. Meanwhile
 * small requests must be served, and large ones after a while. Afterwards the account is empty.
 */
import { connect, type Socket } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { encode } from "../../../../server/api/resp/testing/talker.ts";
import { type ClusterNode, PATIENCE_MS, until } from "../../support/cluster-process.ts";
import type { Attempt, Outcome } from "./attempt.ts";

const VALUE = "v".repeat(2_000_000);
const KEYS = Array.from({ length: 50 }, (_, at) => `k${`${at}`.padStart(2, "0")}`);
/** Long enough for two rounds of shedding. */
const SLOW_MS = 25_000;
const PROBE_MS = 500;

export async function* slowAttempts(node: ClusterNode): AsyncIterable<Attempt> {
  const prepare = async (): Promise<void> => {
    for (const key of KEYS) await expectOk(node.client, "PUT", `/v1/kv/${key}`, VALUE);
  };
  yield { title: "slow clients of all kinds", way: "alone", prepare, send: () => beSlow(node) };
}

/** Each kind has a number of clients, their port, and what each sends. No client reads. */
function kindsOf({ client, redis, etcd }: ClusterNode): readonly [number, string, string][] {
  const http = (line: string, length = 0, fields = ""): string =>
    `${line} HTTP/1.1\r\nHost: 127.0.0.1\r\n${fields}Content-Length: ${length}\r\n\r\n`;
  const range = JSON.stringify({ key: btoa("k00"), range_end: btoa("k12") });
  const watch = JSON.stringify({ create_request: { key: btoa("probe") } });
  const script = "local t={} for i=1,20 do t[i]=redis.call('get','k00')..i end return #t";
  const set = encode(["SET", "m", VALUE]);
  return [
    [30, redis, KEYS.map((key) => encode(["GET", key])).join("")],
    [4, redis, encode(["MGET", ...KEYS.slice(0, 20)])],
    [12, redis, encode(["MULTI"]) + set.repeat(3)],
    [12, redis, set.slice(0, -10)],
    [10, redis, encode(["SUBSCRIBE", "news"])],
    [4, redis, encode(["EVAL", script, "0"])],
    [30, client, http("PUT /v1/kv/slow", 4_000_000) + "v".repeat(3_900_000)],
    [20, client, http("GET /v1/kv?prefix=k&limit=50").repeat(3)],
    [10, client, http("GET /v1/kv?prefix=k", 0, "Accept: application/x-ndjson\r\n")],
    [10, client, http("GET /v1/watch?prefix=&snapshot=true")],
    [6, etcd, http("POST /v3/kv/range", range.length) + range],
    [12, etcd, http("POST /v3/kv/put", 2_000_000) + " ".repeat(1_900_000)],
    [4, etcd, http("POST /v3/watch", watch.length) + watch],
  ];
}

async function beSlow(node: ClusterNode): Promise<Outcome> {
  const sockets = kindsOf(node).flatMap(([count, address, text]) => {
    const bytes = Buffer.from(text, "latin1");
    return Array.from({ length: count }, () => openWithoutReading(address, bytes));
  });
  const untilMs = performance.now() + SLOW_MS;
  const large = Object.entries(largeProbesOf(node)).map(([name, probe]) =>
    until(
      { what: `a large ${name} is served`, limitMs: 8 * SLOW_MS, everyMs: PROBE_MS },
      async () => ((await probe()) && performance.now() > untilMs ? true : undefined),
    ),
  );
  const small = async (): Promise<void> => {
    for (; performance.now() < untilMs; await sleep(PROBE_MS)) await askSmall(node);
  };
  try {
    await Promise.all([small(), ...large]);
  } finally {
    for (const socket of sockets) socket.destroy();
  }
  await until({ what: "the account is empty", limitMs: PATIENCE_MS }, async () =>
    (await sumOf(node, "raft_kv_client_memory_bytes")) === 0 ? true : undefined,
  );
  const shed = await sumOf(node, "raft_kv_client_memory_shed_total");
  return { kind: "answered", text: `${shed} of ${sockets.length} clients were shed` };
}

function openWithoutReading(address: string, bytes: Buffer): Socket {
  const { hostname, port } = new URL(`http://${address}`);
  const socket = connect(Number(port), hostname).pause();
  // The node may shed the client.
  socket.on("error", () => socket.destroy());
  socket.write(bytes);
  return socket;
}

/** Each resolves with whether it was served. They also feed the subscribers and watchers. */
function largeProbesOf(node: ClusterNode): Record<string, () => Promise<boolean>> {
  const value = VALUE.slice(1_000_000);
  const isServed = async (address: string, method: string, path: string, body?: string) => {
    const { status, text } = await ask(address, method, path, body);
    const isRetryable = status === 429 || status === 503 || text.includes("TRYAGAIN");
    if (status !== 200 && !isRetryable) throw new Error(`${path}: ${status} ${text}`);
    return status === 200;
  };
  const redis = (...words: string[]) =>
    isServed(node.client, "POST", "/v1/redis", JSON.stringify(words));
  return {
    PUT: () => isServed(node.client, "PUT", "/v1/kv/probe", value),
    GET: () => isServed(node.client, "GET", "/v1/kv/k00"),
    PUBLISH: () => redis("PUBLISH", "news", value),
    "Redis GET": () => redis("GET", "k00"),
    "etcd range": () =>
      isServed(node.etcd, "POST", "/v3/kv/range", JSON.stringify({ key: btoa("k00") })),
  };
}

async function askSmall({ client, etcd }: ClusterNode): Promise<void> {
  await expectOk(client, "GET", "/livez");
  await expectOk(client, "PUT", "/v1/kv/small", "v");
  await expectOk(client, "POST", "/v1/redis", JSON.stringify(["INCR", "n"]));
  await expectOk(etcd, "POST", "/v3/kv/range", JSON.stringify({ key: btoa("small") }));
}

async function sumOf({ client }: ClusterNode, metric: string): Promise<number> {
  const lines = (await expectOk(client, "GET", "/metrics")).split("\n");
  const samples = lines.filter((line) => line.startsWith(`${metric}{`));
  if (samples.length === 0) throw new Error(`the node has no ${metric}`);
  return samples.reduce((sum, line) => sum + Math.abs(Number(line.split(" ").at(-1))), 0);
}

async function expectOk(...request: Parameters<typeof ask>): Promise<string> {
  const { status, text } = await ask(...request);
  if (status >= 300) throw new Error(`${request[1]} ${request[2]}: ${status} ${text}`);
  return text;
}

async function ask(
  address: string,
  method: string,
  path: string,
  body?: string,
): Promise<{ readonly status: number; readonly text: string }> {
  const response = await fetch(`http://${address}${path}`, { method, body: body ?? null });
  return { status: response.status, text: await response.text() };
}
