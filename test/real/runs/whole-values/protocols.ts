/** Writes and reads bytes by each protocol, at one address and without retries. */
import { Redis } from "ioredis";
import { callGrpc } from "../../support/bystander/calls.ts";
import { EtcdClient } from "../../support/etcd/client.ts";
import { isMessage, listOf, type Message } from "../../support/etcd/wire.ts";

export interface Protocol {
  readonly name: string;
  readonly port: "client" | "redis" | "etcd";
  write(address: string, key: string, value: Buffer): Promise<unknown>;
  /** Sends all requests at once, so that responses wait at the server. A missing value is empty. */
  read(address: string, keys: readonly string[]): Promise<readonly Buffer[]>;
}

const HTTP: Protocol = {
  name: "HTTP",
  port: "client",
  write: (address, key, body) => {
    const headers = { "content-type": "application/octet-stream" };
    return bodyOf(`http://${address}/v1/kv/${key}`, { method: "PUT", headers, body });
  },
  read: (address, keys) =>
    Promise.all(keys.map((key) => bodyOf(`http://${address}/v1/kv/${key}?raw`))),
};

async function bodyOf(url: string, init?: RequestInit): Promise<Buffer> {
  const response = await fetch(url, init);
  const body = Buffer.from(await response.arrayBuffer());
  if (response.status === 404) return Buffer.alloc(0);
  if (!response.ok) throw new Error(`${response.status} ${body}`);
  return body;
}

const REDIS: Protocol = {
  name: "Redis",
  port: "redis",
  write: (address, key, value) => withRedis(address, (redis) => redis.set(key, value)),
  read: (address, keys) =>
    withRedis(address, (redis) =>
      Promise.all(keys.map(async (key) => (await redis.getBuffer(key)) ?? Buffer.alloc(0))),
    ),
};

async function withRedis<Result>(
  address: string,
  use: (redis: Redis) => Promise<Result>,
): Promise<Result> {
  const redis = new Redis(`redis://${address}`, { retryStrategy: () => null });
  try {
    return await new Promise((resolve, reject) => {
      redis.on("error", reject);
      use(redis).then(resolve, reject);
    });
  } finally {
    redis.disconnect();
  }
}

const ETCD: Protocol = {
  name: "etcd",
  port: "etcd",
  write: (address, key, value) =>
    callEtcd(address, "Put", [{ key, value: value.toString("latin1") }]),
  read: async (address, keys) => {
    const responses = await callEtcd(
      address,
      "Range",
      keys.map((key) => ({ key })),
    );
    return responses.map(({ kvs }) => {
      const [record] = listOf(kvs);
      return Buffer.from(isMessage(record) ? String(record["value"]) : "", "latin1");
    });
  },
};

async function callEtcd(
  address: string,
  name: "Put" | "Range",
  requests: readonly Message[],
): Promise<readonly Message[]> {
  const client = new EtcdClient(address);
  const calls = requests.map((request) => callGrpc(client, name, request));
  return await Promise.all(calls).finally(() => client.close());
}

export const PROTOCOLS: readonly Protocol[] = [HTTP, REDIS, ETCD];
