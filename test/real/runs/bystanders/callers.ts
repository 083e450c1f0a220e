/** The calls of the bystander on each protocol. They may overlap, and reject after a failure. */
import Redis from "ioredis";
import * as z from "zod";
import {
  callGrpc,
  HttpCaller,
  holdGrpcLease,
  holdLock,
  type Renew,
} from "../../support/bystander/calls.ts";
import type { ClusterNode } from "../../support/cluster-process.ts";
import { EtcdClient } from "../../support/etcd/client.ts";

const TTL_MS = 3_000;
const DATE_IN_MS = 60_000;
const DATE_ERROR_MS_MAX = 500;
const JOB_WAIT_SECONDS = 10;

export interface Caller {
  read(): Promise<unknown>;
  write(): Promise<unknown>;
  lock(): Promise<Renew>;
  /** Waits for a job, which it adds meanwhile. */
  job(): Promise<unknown>;
  close(): void;
}

/** A node executes one run of a connection at a time, so each kind of call has its own. */
export function overRedis({ redis }: ClusterNode, checksDates: boolean): Caller {
  const connect = () => new Redis.Redis(`redis://${redis}`, { maxRetriesPerRequest: 0 });
  const clients = [connect(), connect(), connect(), connect(), connect()] as const;
  const [reader, writer, holder, worker, producer] = clients;
  const writeDated = async (): Promise<void> => {
    const date = Date.now() + DATE_IN_MS;
    await writer.set("redis/dated", "v", "PXAT", date);
    const lateMs = Number(await writer.call("PEXPIRETIME", "redis/dated")) - date;
    if (Math.abs(lateMs) > DATE_ERROR_MS_MAX) throw new Error(`a date has moved by ${lateMs} ms`);
  };
  return {
    read: () => reader.get("redis/key"),
    write: () => (checksDates ? writeDated() : writer.set("redis/key", "v")),
    lock: async () => {
      await holder.set("redis/lock", "me", "PX", TTL_MS);
      return async () => (await holder.pexpire("redis/lock", TTL_MS)) === 1;
    },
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

export function overHttp({ client }: ClusterNode): Caller {
  const connect = (): HttpCaller => new HttpCaller(`http://${client}`);
  const callers = [connect(), connect(), connect(), connect(), connect()] as const;
  const [reader, writer, holder, worker, producer] = callers;
  return {
    read: () => reader.ask("GET", "/v1/kv/http-key", undefined, [404]),
    write: () => writer.ask("PUT", "/v1/kv/http-key", {}),
    lock: () => holdLock(holder, TTL_MS),
    job: async () => {
      const query = `wait=${JOB_WAIT_SECONDS}s&visibilityMs=3600000`;
      const waiting = worker.post(`/v1/queues/http-jobs/claim?${query}`);
      const [claimed] = await Promise.all([waiting, producer.post("/v1/queues/http-jobs", {})]);
      z.object({ jobs: z.array(z.unknown()).min(1) }).parse(claimed);
    },
    close: () => {
      for (const caller of callers) caller.close();
    },
  };
}

/** etcd's locks are leases, and its workers watch for their jobs. */
export function overGrpc({ etcd }: ClusterNode): Caller {
  const client = new EtcdClient(etcd);
  let onEvent = (): void => {};
  let onCreated = (): void => {};
  const created = new Promise<void>((resolve) => {
    onCreated = resolve;
  });
  const watch = client.watch((message) => (message["events"] ? onEvent() : onCreated()));
  watch.send({ create_request: { key: "grpc/job" } });
  return {
    read: () => callGrpc(client, "Range", { key: "grpc/key" }),
    write: () => callGrpc(client, "Put", { key: "grpc/key", value: "v" }),
    lock: () => holdGrpcLease(client, TTL_MS),
    job: async () => {
      await created;
      const event = new Promise<void>((resolve) => {
        onEvent = resolve;
      });
      await Promise.all([event, callGrpc(client, "Put", { key: "grpc/job", value: "job" })]);
    },
    close: () => client.close(),
  };
}
