/**
 * Serves the API with a simulated gateway. Tests use raw sockets for bytes that fetch would
 * correct.
 */
import { connect, type Socket } from "node:net";
import { SystemClock } from "../../../platform/clock.ts";
import { valueAdvice, valueLimit } from "../../access/value-limit.ts";
import type { Gateway } from "../../gateway.ts";
import { RespService } from "../../resp/index.ts";
import {
  type AppOptions,
  createApp,
  createHttpServer,
  type HttpServer,
  type HttpServerOptions,
  NodeHeaders,
} from "../index.ts";
import { FakeGateway } from "./fake-gateway.ts";

export interface Fixture {
  readonly gateway: FakeGateway;
  readonly server: HttpServer;
  readonly port: number;
  /** The logged errors. In every test but one, they mean a bug. */
  readonly errors: string[];
  /** All other log lines. */
  readonly audit: string[];
  close(): Promise<void>;
}

export type FixtureOptions = Partial<Omit<HttpServerOptions, "app" | "logger" | "node">> & {
  readonly valueBytesMax?: number;
  readonly memory?: AppOptions["memory"];
  readonly gate?: AppOptions["gate"];
  readonly fastPath?: AppOptions["fastPath"];
};

export async function startFixture(
  options: FixtureOptions = {},
  gateway = new FakeGateway(),
): Promise<Fixture> {
  const errors: string[] = [];
  const audit: string[] = [];
  const logger = {
    info: (fields: object, message: string): void => {
      audit.push(`${message} ${JSON.stringify(fields)}`);
    },
    error: (fields: object, message: string): void => {
      errors.push(`${message} ${JSON.stringify(fields)}`);
    },
  };
  const { valueBytesMax, memory, fastPath, gate, ...serverOptions } = options;
  const { clock = new SystemClock() } = options;
  const redis = new RespService({
    gateway,
    clock,
    memory,
    channels: gateway.channels,
    version: "0.0.0",
    connectionsMax: 0,
    valueBytesMax: valueLimit(gateway, valueBytesMax),
  });
  const app = createApp({
    redis,
    gateway,
    clock,
    logger,
    version: "0.0.0",
    valueBytesMax,
    fastPath,
    gate,
  });
  const server = createHttpServer({
    app,
    clock,
    logger,
    node: nodeHeadersOf(gateway),
    bindAddress: "127.0.0.1",
    bodyBytesMax: valueLimit(gateway, valueBytesMax),
    bodyAdvice: (most) => valueAdvice(most, gateway.reader),
    ...serverOptions,
  });
  await new Promise<void>((resolve, reject) => {
    server.listen(0, (error) => (error === undefined ? resolve() : reject(error)));
  });
  const close = (): Promise<void> => new Promise((resolve) => server.drain(0, resolve));
  return { gateway, server, port: server.port, errors, audit, close };
}

export function nodeHeadersOf(gateway: Gateway): NodeHeaders {
  return new NodeHeaders(gateway.status(), () => gateway.reader.revision);
}

export interface RawResponse {
  readonly status: number;
  readonly headers: ReadonlyMap<string, string>;
  readonly body: string;
}

/** Sends bytes. Resolves with the complete response when the server has closed the connection. */
export function exchange(port: number, bytes: string | Uint8Array): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1");
    const received: Buffer[] = [];
    socket.on("data", (chunk) => received.push(chunk));
    socket.on("error", () => {});
    socket.on("close", () => resolve(Buffer.concat(received).toString("latin1")));
    socket.write(typeof bytes === "string" ? Buffer.from(bytes, "latin1") : bytes);
  });
}

/**
 * Sends one request with `Connection: close`, and resolves with its response. A PUT always has a
 * body.
 */
export async function request(
  port: number,
  line: string,
  headers: readonly string[] = [],
  body = "",
): Promise<RawResponse> {
  const hasBody = body !== "" || line.startsWith("PUT");
  const length = hasBody ? [`Content-Length: ${body.length}`] : [];
  const lines = [`${line} HTTP/1.1`, "Host: localhost", ...headers, ...length, "Connection: close"];
  const [response] = parseResponses(await exchange(port, `${lines.join("\r\n")}\r\n\r\n${body}`));
  if (response === undefined) throw new Error(`no answer to ${line}`);
  return response;
}

/** Divides the data of a connection into responses. It must not include responses to HEAD. */
export function parseResponses(text: string): RawResponse[] {
  const responses: RawResponse[] = [];
  let rest = text;
  while (rest.length > 0) {
    const headEnd = rest.indexOf("\r\n\r\n");
    if (headEnd === -1) throw new Error(`half an answer: ${JSON.stringify(rest.slice(0, 200))}`);
    const [statusLine = "", ...headerLines] = rest.slice(0, headEnd).split("\r\n");
    const status = Number(/^HTTP\/1\.1 (\d{3}) /.exec(statusLine)?.[1]);
    const headers = new Map<string, string>();
    for (const line of headerLines) {
      const colon = line.indexOf(":");
      headers.set(line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trim());
    }
    const length = Number(headers.get("content-length") ?? 0);
    responses.push({ status, headers, body: rest.slice(headEnd + 4, headEnd + 4 + length) });
    rest = rest.slice(headEnd + 4 + length);
  }
  return responses;
}

/** Returns the code in an error response. */
export function errorCode(response: RawResponse): unknown {
  return JSON.parse(response.body).error.code;
}

export function openSocket(port: number): Promise<Socket> {
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1", () => resolve(socket));
    socket.on("error", () => {});
  });
}
