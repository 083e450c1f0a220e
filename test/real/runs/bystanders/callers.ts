/** A bystander on each protocol. Its calls may run at the same time, and reject after a failure. */
import Redis from "ioredis";
import * as z from "zod";
import type { ClusterNode } from "../../support/cluster-process.ts";
import { EtcdClient } from "../../support/etcd/client.ts";
import type { MethodName } from "../../support/etcd/messages.ts";
import type { Message } from "../../support/etcd/wire.ts";

const TTL_MS = 3_000;
const DATE_IN_MS = 60_000;
const DATE_ERROR_MS_MAX = 500;
const JOB_WAIT_SECONDS = 10;

export interface Bystander {
  read(): Promise<unknown>;
  write(): Promise<unknown>;
  lock(): Promise<void>;
  /** Resolves with whether the lock was still held. */
  renew(): Promise<boolean>;
  /** Waits for a job, which it adds meanwhile. */
  job(): Promise<unknown>;
  close(): void;
}

/** A node executes one run of a connection at a time, so each kind of call has its own. */
export function overRedis({ redis }: ClusterNode, checksDates: boolean): Bystander {
  const clients: Redis.Redis[] = [];
  const connect = (): Redis.Redis => {
    const client = new Redis.Redis(`redis://${redis}`, { maxRetriesPerRequest: 0 });
    clients.push(client);
    return client;
  };
  const reader = connect();
  const writer = connect();
  const holder = connect();
  const worker = connect();
  const producer = connect();
  const writeDated = async (): Promise<void> => {
    const date = Date.now() + DATE_IN_MS;
    await writer.set("redis/dated", "v", "PXAT", date);
    const lateMs = Number(await writer.call("PEXPIRETIME", "redis/dated")) - date;
    if (Math.abs(lateMs) > DATE_ERROR_MS_MAX) throw new Error(`a date has moved by ${lateMs} ms`);
  };
  return {
    read: () => reader.get("redis/key"),
    write: () => (checksDates ? writeDated() : writer.set("redis/key", "v")),
    lock: async () => void (await holder.set("redis/lock", "me", "PX", TTL_MS)),
    renew: async () => (await holder.pexpire("redis/lock", TTL_MS)) === 1,
    job: async () => {
      const waiting = worker.brpop("redis/jobs", JOB_WAIT_SECONDS);
      const [job] = await Promise.all([waiting, producer.lpush("redis/jobs", "job")]);
      if (job === null) throw new Error("no job has come");
    },
    close: () => {
      for (const client of clients) client.disconnect();
    },
  };
}

export function overHttp({ client }: ClusterNode): Bystander {
  const closing = new AbortController();
  /** Statuses in `expected` are no failure, and give undefined. */
  const ask = async (method: string, path: string, body?: object, ...expected: number[]) => {
    const init = { method, body: body === undefined ? null : JSON.stringify(body) };
    const signal = AbortSignal.any([closing.signal]);
    const response = await fetch(`http://${client}/v1/${path}`, { ...init, signal });
    const text = await response.text();
    if (expected.includes(response.status)) return undefined;
    if (!response.ok) throw new Error(`${response.status} ${text.trim()}`);
    return text;
  };
  let held = { token: 0 };
  return {
    read: () => ask("GET", "kv/http-key", undefined, 404),
    write: () => ask("PUT", "kv/http-key", {}),
    lock: async () => {
      const text = await ask("POST", "locks/http-lock", { owner: "me", ttlMs: TTL_MS });
      held = z.object({ token: z.int() }).parse(JSON.parse(text ?? ""));
    },
    renew: async () =>
      (await ask("POST", "locks/http-lock/renew", held, 404, 409, 412)) !== undefined,
    job: async () => {
      const query = `wait=${JOB_WAIT_SECONDS}s&visibilityMs=3600000`;
      const waiting = ask("POST", `queues/http-jobs/claim?${query}`);
      const [text] = await Promise.all([waiting, ask("POST", "queues/http-jobs", {})]);
      z.object({ jobs: z.array(z.unknown()).min(1) }).parse(JSON.parse(text ?? ""));
    },
    close: () => closing.abort(),
  };
}

/** etcd's locks are leases, and its workers watch for their jobs. */
export function overGrpc({ etcd }: ClusterNode): Bystander {
  const client = new EtcdClient(etcd);
  const call = async (name: MethodName, request: Message): Promise<Message> => {
    const outcome = await client.call(name, request, "grpc");
    if ("error" in outcome) throw new Error(JSON.stringify(outcome.error));
    return outcome.answer;
  };
  let onEvent = (): void => {};
  let onCreated = (): void => {};
  const created = new Promise<void>((resolve) => {
    onCreated = resolve;
  });
  const watch = client.watch((message) => (message["events"] ? onEvent() : onCreated()));
  watch.send({ create_request: { key: "grpc/job" } });
  let lease: Message = {};
  return {
    read: () => call("Range", { key: "grpc/key" }),
    write: () => call("Put", { key: "grpc/key", value: "v" }),
    lock: async () => {
      const granted = await call("LeaseGrant", { TTL: `${TTL_MS / 1_000}` });
      lease = z.object({ ID: z.string() }).parse(granted);
    },
    renew: async () => (await call("LeaseKeepAlive", lease))["TTL"] !== undefined,
    job: async () => {
      await created;
      const event = new Promise<void>((resolve) => {
        onEvent = resolve;
      });
      await Promise.all([event, call("Put", { key: "grpc/job", value: "job" })]);
    },
    close: () => client.close(),
  };
}
