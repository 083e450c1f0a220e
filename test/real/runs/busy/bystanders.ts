/**
 * The clients that an overload must not harm: the holders of a lease, a lock and a claim, and a
 * health check. Each has a connection of its own to the node that has the load.
 */
import { randomUUID } from "node:crypto";
import { Agent, type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import * as z from "zod";
import { EtcdClient } from "../../support/etcd/client.ts";
import type { Store } from "./store.ts";

const RETRY_MS = 250;

interface Bystander {
  readonly name: string;
  /** A refusal that may be retried is `again`. Rejects if the bystander was harmed. */
  call(): Promise<"done" | "again">;
  close(): void;
}

export interface Harm {
  readonly faults: readonly string[];
  readonly slowestMs: number;
}

/** Returns a function that ends the calls. A last call then shows that nothing has been lost. */
export async function startBystanders(
  store: Store,
  node: number,
  ttlSeconds: number,
): Promise<() => Promise<Harm>> {
  const ttlMs = 1_000 * ttlSeconds;
  const overHttp = store.kind === "etcd" ? [] : [httpLease, lock, claim, healthCheck];
  const bystanders = await Promise.all([
    etcdLease(store.address(node, "grpc"), ttlSeconds),
    ...overHttp.map((begin) => begin(new HttpCaller(store.address(node, "http")), ttlMs)),
  ]);
  const faults: string[] = [];
  let slowestMs = 0;
  let endMs = Number.POSITIVE_INFINITY;
  const keepCalling = async ({ call }: Bystander): Promise<void> => {
    for (let doneAtMs = performance.now(); doneAtMs < endMs; ) {
      await sleep(Math.max(RETRY_MS, doneAtMs + ttlMs / 3 - performance.now()));
      const fromMs = performance.now();
      const answer = await Promise.race([call(), sleep(ttlMs, "again")]);
      slowestMs = Math.max(slowestMs, performance.now() - fromMs);
      // A holder must assume the loss, even if the cluster has not got around to it.
      if (performance.now() - doneAtMs > ttlMs) throw new Error(`no success in ${ttlMs} ms`);
      if (answer === "done") doneAtMs = fromMs;
    }
  };
  const calling = bystanders.map((bystander) =>
    keepCalling(bystander)
      .catch((error: unknown) => void faults.push(`${bystander.name}: ${String(error)}`))
      .finally(bystander.close),
  );
  return async () => {
    endMs = performance.now();
    await Promise.all(calling);
    return { faults, slowestMs };
  };
}

async function etcdLease(address: string, ttlSeconds: number): Promise<Bystander> {
  const client = new EtcdClient(address);
  const granted = await client.call("LeaseGrant", { TTL: `${ttlSeconds}` }, "grpc");
  const { answer: lease } = z.object({ answer: z.object({ ID: z.string() }) }).parse(granted);
  return {
    name: "the lease over gRPC",
    call: async () => {
      const renewed = await client.call("LeaseKeepAlive", lease, "grpc");
      if ("error" in renewed) return "again";
      if (renewed.answer["TTL"] === undefined) throw new Error("the lease has expired");
      return "done";
    },
    close: () => client.close(),
  };
}

async function httpLease(caller: HttpCaller, ttlMs: number): Promise<Bystander> {
  const { id } = z.object({ id: z.int() }).parse(await caller.post("/v1/leases", { ttlMs }));
  return caller.renewing("the lease over HTTP", `/v1/leases/${id}/keepalive`);
}

async function lock(caller: HttpCaller, ttlMs: number): Promise<Bystander> {
  const path = `/v1/locks/${randomUUID()}`;
  const held = z.object({ token: z.int() }).parse(await caller.post(path, { owner: "a", ttlMs }));
  return caller.renewing("the lock", `${path}/renew`, held);
}

async function claim(caller: HttpCaller, ttlMs: number): Promise<Bystander> {
  const path = `/v1/queues/${randomUUID()}`;
  await caller.post(path, {});
  const claimed = await caller.post(`${path}/claim?receipts&visibilityMs=${ttlMs}`);
  const [job] = z
    .object({ jobs: z.tuple([z.object({ receipt: z.string() })]) })
    .parse(claimed).jobs;
  return caller.renewing("the claim", `${path}/renew?receipt=${job.receipt}&visibilityMs=${ttlMs}`);
}

async function healthCheck(caller: HttpCaller): Promise<Bystander> {
  const call = async (): Promise<"done"> => {
    for (const path of ["/livez", "/readyz"]) bodyOf(await caller.ask("GET", path));
    // Like the probes of Kubernetes, the next check needs a new connection.
    caller.close();
    return "done";
  };
  await call();
  return { name: "the health check", call, close: () => caller.close() };
}

interface Answer {
  readonly status: number;
  readonly body: string;
}

function bodyOf({ status, body }: Answer): string {
  if (status >= 300) throw new Error(`${status} ${body.trim()}`);
  return body;
}

/** Unlike `fetch`, it shares its connection with nobody. */
class HttpCaller {
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1 });
  readonly #address: string;

  constructor(address: string) {
    this.#address = address;
  }

  async ask(method: string, path: string, body?: object): Promise<Answer> {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(`http://${this.#address}${path}`, { method, agent: this.#agent }, resolve)
        .on("error", reject)
        .end(JSON.stringify(body));
    });
    return { status: response.statusCode ?? 0, body: await text(response) };
  }

  async post(path: string, body?: object): Promise<unknown> {
    return JSON.parse(bodyOf(await this.ask("POST", path, body)));
  }

  renewing(name: string, path: string, body?: object): Bystander {
    const call: Bystander["call"] = async () => {
      const answer = await this.ask("POST", path, body);
      if (answer.status >= 500) return "again";
      bodyOf(answer);
      return "done";
    };
    return { name, call, close: () => this.close() };
  }

  close(): void {
    this.#agent.destroy();
  }
}
