/** The three ports before one store without a cluster, and clients that send them raw requests. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type Socket } from "node:net";
import type { TestContext } from "node:test";
import type { Protocol } from "../../../clients/contract.ts";
import { createLogger } from "../../platform/logger.ts";
import type { PortLimits } from "../../platform/places.ts";
import { StillClock } from "../../platform/testing/still-clock.ts";
import type { PortCertificate } from "../../platform/tls/certificate.ts";
import type { StateGate } from "../access/state-gate.ts";
import { asNode, changeSystem, type Decide } from "../access/system-change.ts";
import { type Grant, newToken } from "../access/token.ts";
import { issue, requireTokens, type TokenRefusal } from "../access/tokens.ts";
import { startServer } from "../etcd/testing/etcd-port.ts";
import { createApp, createHttpServer, HTTP_TIMEOUTS } from "../http/index.ts";
import { FakeGateway } from "../http/testing/fake-gateway.ts";
import { nodeHeadersOf } from "../http/testing/http-fixture.ts";
import { Activity } from "../insight/index.ts";
import { RespServer, RespService } from "../resp/index.ts";
import { encode } from "../resp/testing/talker.ts";

export const PROTOCOLS: readonly Protocol[] = ["http", "redis", "etcd"];

export interface PortOptions extends Partial<PortLimits> {
  readonly certificate?: PortCertificate;
  readonly handshakeMs?: number;
  readonly gate?: StateGate;
  /** For the routes of HTTP. */
  readonly valueBytesMax?: number;
}

export async function openPorts(
  context: TestContext,
  options: PortOptions = {},
  gateway = new FakeGateway(),
) {
  const clock = new StillClock();
  const refusals: string[] = [];
  const logger = createLogger({ level: "error", format: "json", nodeId: 1 });
  const audited: Record<string, unknown>[] = [];
  const audit = { add: (entry: object) => void audited.push(JSON.parse(JSON.stringify(entry))) };
  const activity = new Activity(clock, { audit });
  const shared = {
    activity,
    gateway,
    clock,
    logger,
    version: "0.0.0",
    bindAddress: "127.0.0.1",
    connectionsMax: 8,
    refused: (reason: string) => void refusals.push(reason),
    ...options,
  };
  const etcd = await startServer(gateway, shared);
  const service = new RespService({
    ...shared,
    channels: gateway.channels,
    valueBytesMax: () => 1_024,
  });
  const redis = new RespServer({ ...shared, service: () => service });
  const app = createApp({ ...shared, redis: service });
  const timeouts = { ...HTTP_TIMEOUTS, headersMs: options.handshakeMs ?? HTTP_TIMEOUTS.headersMs };
  const node = nodeHeadersOf(gateway);
  const http = createHttpServer({ ...shared, app, node, timeouts });
  for (const server of [redis, http]) {
    assert.equal(await new Promise((resolve) => server.listen(0, resolve)), undefined);
  }
  service.port = redis.port;
  const servers = { http, redis, etcd };
  context.after(async () => {
    await new Promise<void>((resolve) => http.drain(0, resolve));
    for (const server of [redis, etcd]) await new Promise<void>((done) => server.close(0, done));
  });
  const dial = async (protocol: Protocol): Promise<Socket> => {
    const socket = connect(servers[protocol].port, "127.0.0.1").on("error", () => socket.destroy());
    context.after(() => socket.destroy());
    await once(socket, "connect");
    return socket;
  };
  /** Sends a request on a new connection, which stays open. */
  const ask = async (protocol: Protocol, request: string) => say(await dial(protocol), request);
  return { gateway, clock, servers, refusals, activity, audited, dial, ask };
}

/** Resolves with the answer, or with what came before the connection was closed. */
export function say(socket: Socket, request: string): Promise<string> {
  let answer = "";
  return new Promise((resolve) => {
    socket.on("close", () => resolve(answer));
    socket.on("data", (chunk: Buffer) => {
      answer += chunk.toString();
      const isLogin = /^\*2\r\n\$4\r\nAUTH/u.test(request) && answer === "+OK\r\n";
      const lacksBody = answer.endsWith("\r\n\r\n") && !answer.includes("event-stream");
      if (!isLogin && !lacksBody) resolve(answer);
    });
    socket.write(request);
  });
}

interface Extras {
  readonly token?: string;
  readonly host?: string;
  readonly origin?: string;
}

export function httpRequest(line: string, body: string, extras: Extras = {}): string {
  const { token, host = "localhost", origin } = extras;
  const fields = [
    `${line} HTTP/1.1`,
    `Host: ${host}`,
    `Content-Length: ${Buffer.byteLength(body)}`,
  ];
  if (token !== undefined) fields.push(`Authorization: Bearer ${token}`);
  if (origin !== undefined) fields.push(`Origin: ${origin}`);
  return `${fields.join("\r\n")}\r\n\r\n${body}`;
}

/** Returns a request that writes the value "secret". A web page can only send HTTP, to any port. */
export function writing(protocol: Protocol, key: string, extras: Extras = {}): string {
  if (protocol === "http")
    return httpRequest(`PUT /v1/kv/${encodeURIComponent(key)}`, "secret", extras);
  const bytes = Buffer.from(key);
  if (protocol === "etcd") {
    const body = JSON.stringify({ key: bytes.toString("base64"), value: btoa("secret") });
    return httpRequest("POST /v3/kv/put", body, extras);
  }
  if (extras.origin !== undefined) return httpRequest("POST /", `SET ${key} secret\r\n`, extras);
  const login = extras.token === undefined ? "" : encode(["AUTH", extras.token]);
  return `${login}*3\r\n$3\r\nSET\r\n$${bytes.length}\r\n${key}\r\n$6\r\nsecret\r\n`;
}

export const WATCHING: Readonly<Record<Protocol, string>> = {
  http: httpRequest("GET /v1/watch?key=a", ""),
  redis: encode(["SUBSCRIBE", "a"]),
  etcd: httpRequest("POST /v3/watch", '{"create_request":{"key":"YQ=="}}'),
};

export function change(
  gateway: FakeGateway,
  decide: Decide<TokenRefusal | "no-such-role">,
): Promise<unknown> {
  return new Promise((resolve) => changeSystem(asNode(gateway), true, decide, resolve));
}

export async function giveToken(gateway: FakeGateway, grant: Grant): Promise<string> {
  const token = newToken();
  await change(
    gateway,
    issue(token, grant, 0, () => {}),
  );
  return token;
}

/** Requires tokens. Resolves with that of an admin, and that of a shop, which has its own keys. */
export async function requireToken(gateway: FakeGateway): Promise<{ root: string; shop: string }> {
  const root = await giveToken(gateway, { name: "root", admin: true });
  const shop = await giveToken(gateway, {
    name: "shop",
    roles: [{ prefix: "shop/", may: ["read", "write"] }],
  });
  await change(gateway, requireTokens(true));
  return { root, shop };
}
