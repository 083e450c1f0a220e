/** Requests on all three protocols, whose answers are reduced to what healthy nodes agree on. */
import { connect } from "node:net";
import { GrpcClient } from "../../../../server/api/etcd/testing/grpc-client.ts";
import { RANGE_REQUEST, RANGE_RESPONSE } from "../../../../server/api/etcd/wire/kv-messages.ts";
import { encode } from "../../../../server/api/resp/testing/talker.ts";
import { PATIENCE_MS } from "../cluster-process.ts";
import type { Addresses } from "./nodes.ts";

/** The cluster's limit on a value. The oldest release has a lower one. */
export const VALUE_BYTES_MAX = 1_200_000;
export const KEY = "marked";
const LARGE = "v".repeat(1_100_000);
const TOO_LARGE = "v".repeat(VALUE_BYTES_MAX + 1);
const LONG_KEY = "k".repeat(2_000);

export interface Asking {
  readonly at: Addresses;
  readonly token: string | undefined;
}

type Probe = (asking: Asking) => Promise<string>;

export function headersOf(token: string | undefined): Record<string, string> {
  return token === undefined ? {} : { authorization: `Bearer ${token}` };
}

function http(line: string, body?: string): Probe {
  return async ({ at, token }) => {
    const [method, path = ""] = line.replace("NEW", crypto.randomUUID()).split(" ");
    const init = { method: method ?? "GET", headers: headersOf(token), body: body ?? null };
    const response = await fetch(`http://${at.http}${path}`, init);
    const text = await response.text();
    return response.ok ? "ok" : JSON.parse(text).error.code;
  };
}

function etcd(path: string, message: (token: string | undefined) => object): Probe {
  return async ({ at, token }) => {
    const init = {
      method: "POST",
      headers: headersOf(token),
      body: JSON.stringify(message(token)),
    };
    const response = await fetch(`http://${at.etcd}${path}`, init);
    const text = await response.text();
    return response.ok ? "ok" : JSON.parse(text).message;
  };
}

export function dial(address: string) {
  const [host = "", port = ""] = address.split(":");
  return connect(Number(port), host).setEncoding("latin1");
}

/** The answer is the first error on the connection. */
function redis(...commands: readonly (readonly string[])[]): Probe {
  return ({ at, token }) =>
    new Promise((resolve, reject) => {
      const login = token === undefined ? [] : [["AUTH", token]];
      const socket = dial(at.redis);
      let replies = "";
      socket.on("data", (text) => (replies += text)).on("error", reject);
      socket.setTimeout(PATIENCE_MS, () => socket.destroy(new Error(`Redis hangs: ${replies}`)));
      socket.on("end", () => {
        resolve(/^-(.*)\r$/mu.exec(replies)?.[1] ?? (replies === "" ? "closed" : "ok"));
      });
      socket.write([...login, ...commands, ["QUIT"]].map(encode).join(""));
    });
}

export const NOT_GREETED = "not greeted";

/** A client that is not greeted gives up when the other probes are answered. */
async function grpcRange({ at, token }: Asking, othersAnswered: Promise<unknown>): Promise<string> {
  const client = new GrpcClient(Number(at.etcd.split(":")[1]));
  let isGreeted = false;
  client.session.once("remoteSettings", () => (isGreeted = true));
  const range = [RANGE_REQUEST, RANGE_RESPONSE] as const;
  const answer = client.call("KV/Range", range, { key: KEY }, headersOf(token));
  try {
    await Promise.race([answer, othersAnswered]);
    if (!isGreeted) return NOT_GREETED;
    const got = await answer;
    return "code" in got ? got.text : "ok";
  } finally {
    client.session.destroy();
  }
}

/** These describe the node, and need no state. */
export const DIAGNOSTICS: Readonly<Record<string, Probe>> = {
  status: http("GET /v1/status"),
  cluster: http("GET /v1/cluster"),
  events: http("GET /v1/events"),
};

const PROBES: Readonly<Record<string, Probe>> = {
  ...DIAGNOSTICS,
  get: http(`GET /v1/kv/${KEY}`),
  "stale get": http(`GET /v1/kv/${KEY}?consistency=stale`),
  put: http("PUT /v1/kv/probe", "1"),
  "put with expiry": http("PUT /v1/kv/probe?ttl=1h", "1"),
  "put in database 1": http("PUT /v1/kv/probe?db=1", "1"),
  "put of a long key": http(`PUT /v1/kv/${LONG_KEY}`, "1"),
  "large put": http("PUT /v1/kv/large", LARGE),
  lock: http("POST /v1/locks/NEW", '{"owner":"a","ttl":"1s"}'),
  lease: http("POST /v1/leases", '{"ttl":"1s"}'),
  job: http("POST /v1/queues/jobs", "1"),
  clients: http("GET /v1/clients"),
  GET: redis(["GET", KEY]),
  SELECT: redis(["SELECT", "1"], ["SET", "probe", "1"]),
  HSET: redis(["HSET", "hash", "a", "1"]),
  EVAL: redis(["EVAL", "return redis.call('GET', KEYS[1])", "1", KEY]),
  "large SET": redis(["SET", "large", LARGE]),
  "SET above the setting": redis(["SET", "large", TOO_LARGE]),
  PUBLISH: redis(["PUBLISH", "news", "1"]),
  SUBSCRIBE: redis(["SUBSCRIBE", "news"]),
  "CLIENT LIST": redis(["CLIENT", "LIST"]),
  range: etcd("/v3/kv/range", () => ({ key: btoa(KEY) })),
  "etcd put": etcd("/v3/kv/put", () => ({ key: btoa(LONG_KEY), value: btoa("1") })),
  grant: etcd("/v3/lease/grant", () => ({ TTL: 5 })),
  authenticate: etcd("/v3/auth/authenticate", (password) => ({ name: "admin", password })),
};

/** Resolves with the answer of each probe, by its name. */
export async function probe(at: Addresses, token: string | undefined) {
  const asked = Object.entries(PROBES).map(
    async ([name, ask]) => [name, await ask({ at, token })] as const,
  );
  const othersAnswered = Promise.all(asked);
  const [others, grpc] = await Promise.all([
    othersAnswered,
    grpcRange({ at, token }, othersAnswered),
  ]);
  return new Map([...others, ["gRPC range", grpc]]);
}
