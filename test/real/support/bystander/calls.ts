/** The calls of bystanders over HTTP and gRPC. Each makes one attempt, and rejects if it fails. */
import { randomUUID } from "node:crypto";
import { Agent, type IncomingMessage, request } from "node:http";
import { Agent as SecureAgent } from "node:https";
import { text } from "node:stream/consumers";
import * as z from "zod";
import type { EtcdClient } from "../etcd/client.ts";
import type { MethodName } from "../etcd/messages.ts";
import type { Message } from "../etcd/wire.ts";

/** The node has answered with an error after which a client may try again. */
export class RefusedError extends Error {}

/** The node has closed a connection that had served an earlier request. */
export class ClosedError extends Error {}

/** Resolves with whether the lock, lease or claim was still held. */
export type Renew = () => Promise<boolean>;

const NOT_HELD = [404, 409, 412];

/** Unlike `fetch`, it shares its one connection with nobody. */
export class HttpCaller {
  readonly #agent: Agent;
  readonly #url: string;

  constructor(url: string) {
    this.#url = url;
    this.#agent = new (url.startsWith("https:") ? SecureAgent : Agent)({
      keepAlive: true,
      maxSockets: 1,
    });
  }

  /** Resolves with the body, or with undefined for a status in `expected`. */
  async ask(method: string, path: string, body?: unknown, expected: readonly number[] = []) {
    const headers = body === undefined ? {} : { "Content-Type": "text/plain" };
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const sent = request(this.#url + path, { method, headers, agent: this.#agent }, resolve);
      sent.on("error", (error) =>
        reject(sent.reusedSocket ? new ClosedError(error.message) : error),
      );
      sent.end(JSON.stringify(body));
    });
    const answer = await text(response);
    const { statusCode = 0 } = response;
    if (expected.includes(statusCode)) return undefined;
    if (statusCode < 300) return answer;
    throw new (statusCode >= 500 ? RefusedError : Error)(`${statusCode} ${answer.trim()}`);
  }

  async post(path: string, body?: object): Promise<unknown> {
    return JSON.parse((await this.ask("POST", path, body)) ?? "");
  }

  renewal(path: string, body?: object): Renew {
    return async () => (await this.ask("POST", path, body, NOT_HELD)) !== undefined;
  }

  /** A later request opens a new connection. */
  close(): void {
    this.#agent.destroy();
  }
}

export async function holdLock(caller: HttpCaller, ttlMs: number): Promise<Renew> {
  const path = `/v1/locks/${randomUUID()}`;
  const held = z.object({ token: z.int() }).parse(await caller.post(path, { owner: "a", ttlMs }));
  return caller.renewal(`${path}/renew`, held);
}

export async function callGrpc(
  client: EtcdClient,
  name: MethodName,
  request: Message,
): Promise<Message> {
  const outcome = await client.call(name, request, "grpc");
  if ("error" in outcome) throw new RefusedError(JSON.stringify(outcome.error));
  return outcome.answer;
}

export async function holdGrpcLease(client: EtcdClient, ttlMs: number): Promise<Renew> {
  const granted = await callGrpc(client, "LeaseGrant", { TTL: `${ttlMs / 1_000}` });
  const lease = z.object({ ID: z.string() }).parse(granted);
  return async () => (await callGrpc(client, "LeaseKeepAlive", lease))["TTL"] !== undefined;
}
