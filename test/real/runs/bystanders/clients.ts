/**
 * The process of a load (loads.ts). Its arguments are the load, and a node's addresses for HTTP,
 * Redis and etcd. It reports how many heavy requests have succeeded, and runs until it is killed.
 */
import { randomBytes, randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import Redis from "ioredis";
import { oneOf } from "../../../../loadtest/options.ts";
import { callGrpc } from "../../support/bystander/calls.ts";
import { EtcdClient } from "../../support/etcd/client.ts";
import { Load, type Target } from "../busy/load.ts";
import type { Protocol } from "../busy/pool.ts";
import { OWN_LOADS } from "./loads.ts";

const KIB = 1024;
const REPORT_MS = 10;
const AGAIN_MS = 100;
const DATA = { keys: 5_000, valueBytes: 10 * KIB, clients: 128 };

const [name = "", http = "", redis = "", grpc = ""] = process.argv.slice(2);
let finished = 0;
const counted: Load[] = [];

/** Repeats a request. A load may suffer from itself, so a failure only goes uncounted. */
async function repeat(request: () => Promise<unknown>): Promise<never> {
  for (;;) {
    const [result] = await Promise.allSettled([request()]);
    if (result.status === "fulfilled") finished += 1;
    else await sleep(AGAIN_MS);
  }
}

function overRedis(count: number, request: (client: Redis.Redis, at: number) => Promise<unknown>) {
  for (let at = 0; at < count; at += 1) {
    const client = new Redis.Redis(`redis://${redis}`, { enableReadyCheck: false });
    void repeat(() => request(client, at));
  }
}

function targetOf(protocol: Protocol): Target {
  const address = { http, redis, grpc }[protocol];
  return { protocol, address, data: DATA, httpConnectionsMax: DATA.clients };
}

const LOADS: Readonly<Record<(typeof OWN_LOADS)[number], () => unknown>> = {
  "long-commands": () => {
    const ids = Array.from({ length: 10_000 }, () => randomUUID());
    overRedis(40, (client, at) => client.sadd(`set${at}`, ids));
  },
  "thin-link": async () => {
    const body = randomBytes(20 * KIB);
    for (let at = 0; at < 88; at += 1) {
      void repeat(async () => {
        const response = await fetch(`http://${http}/v1/kv/k${at}`, { method: "PUT", body });
        const text = await response.text();
        if (!response.ok) throw new Error(text);
      });
      await sleep(30);
    }
  },
  dates: () => {
    const value = randomBytes(200_000);
    overRedis(66, (client, at) => client.set(`k${at}`, value));
  },
  "previous-values": () => {
    const client = new EtcdClient(grpc);
    const value = "x".repeat(10_000);
    for (let at = 0; at < 2_000; at += 1) {
      void repeat(() => callGrpc(client, "Put", { key: `k${at % 200}`, value, prev_kv: true }));
    }
  },
  "idle-workers": () => {
    const queues = Array.from({ length: 20 }, (_, at) => `queue:${at}`);
    overRedis(1_000, (client) => client.brpop(queues, 2));
  },
  cache: () => {
    const value = randomBytes(100 * KIB);
    overRedis(128, (client) => client.set(`page:${randomUUID()}`, value));
  },
  grpc: () => counted.push(Load.saturating(targetOf("grpc"))),
  http: () => counted.push(Load.saturating(targetOf("http"))),
  redis: () => counted.push(Load.saturating(targetOf("redis"))),
  overload: async () => {
    const capacity = await Load.saturating(targetOf("grpc")).during((load) => load.rates(2));
    counted.push(Load.offering(targetOf("grpc"), 2 * capacity.succeeded, 0));
  },
};

process.on("disconnect", () => process.exit());
setInterval(() => {
  process.send?.(counted.reduce((sum, { counts }) => sum + counts.succeeded, finished));
}, REPORT_MS);
await LOADS[oneOf(OWN_LOADS)(name)]();
