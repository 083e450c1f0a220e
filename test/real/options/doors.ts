/**
 * Speaks to one port of a node, without retries. The usual clients cannot choose their own address,
 * their Host header or their certificate for each call, and they hide refusals.
 */
import { once } from "node:events";
import { type IncomingHttpHeaders, type IncomingMessage, request } from "node:http";
import { connect as connectHttp2 } from "node:http2";
import { connect, type Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import { type ConnectionOptions, connect as connectTls } from "node:tls";
import { formatHostPort, type HostPort } from "../../../server/platform/address.ts";
import { PATIENCE_MS } from "../support/cluster-process.ts";
import { GrpcStream } from "../support/etcd/client.ts";
import { METHODS, type MethodName } from "../support/etcd/messages.ts";
import type { Message } from "../support/etcd/wire.ts";
import { firstReply, type Parsed } from "../support/redis/reply.ts";

export interface Caller {
  readonly tls?: ConnectionOptions | undefined;
  readonly token?: string | undefined;
  /** The address of this machine from which the caller connects. */
  readonly from?: string | undefined;
}

/** A port, and how a caller comes to it. */
export type Door = HostPort & Caller;

export const PORTS = ["http", "redis", "sentinel", "etcd"] as const;
export type Port = (typeof PORTS)[number];
export type Doors = Readonly<Record<Port, Door>>;

/** Returns the same ports for another caller. */
export function calledBy(caller: Caller, { http, redis, sentinel, etcd }: Doors): Doors {
  return {
    http: { ...http, ...caller },
    redis: { ...redis, ...caller },
    sentinel: { ...sentinel, ...caller },
    etcd: { ...etcd, ...caller },
  };
}

export function dial({ host, port, from, tls }: Door, protocol = "http/1.1"): Socket {
  const address = { host, port, ...(from === undefined ? {} : { localAddress: from }) };
  const socket = tls
    ? connectTls({ ...address, ...tls, ALPNProtocols: [protocol] })
    : connect(address);
  return socket.setTimeout(PATIENCE_MS, () => socket.destroy(new Error("the port is silent")));
}

export async function isOpen({ host, port }: HostPort): Promise<boolean> {
  const socket = dial({ host, port });
  try {
    await once(socket, "connect");
    return true;
  } catch (error) {
    if (error instanceof Error && "code" in error && error.code === "ECONNREFUSED") return false;
    throw error;
  } finally {
    socket.destroy();
  }
}

export interface HttpCall {
  readonly body?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

interface Answer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly bytes: Buffer;
  readonly body: string;
}

/** `line` is a method and a path. Resolves when the head of the answer has arrived. */
export function beginHttp(door: Door, line: string, call: HttpCall = {}): Promise<IncomingMessage> {
  const [method, path] = line.split(" ");
  const authorization = door.token === undefined ? {} : { authorization: `Bearer ${door.token}` };
  const headers = { host: formatHostPort(door), ...authorization, ...call.headers };
  return new Promise((resolve, reject) => {
    request({ method, path, headers, createConnection: () => dial(door) }, resolve)
      .on("error", reject)
      .end(call.body);
  });
}

export async function http(door: Door, line: string, call: HttpCall = {}): Promise<Answer> {
  const answer = await beginHttp(door, line, call);
  const bytes = await buffer(answer);
  return { status: answer.statusCode ?? 0, headers: answer.headers, bytes, body: String(bytes) };
}

/** A connection that stays open between calls. */
export class Line {
  readonly #socket: Socket;
  #received = "";
  #ending: string | undefined;
  #changed = (): void => {};

  constructor(door: Door) {
    this.#socket = dial(door).setEncoding("latin1");
    this.#socket.on("data", (text: string) => {
      this.#received += text;
      this.#changed();
    });
    this.#socket.on("error", (error) => {
      this.#ending = `closed: ${error.message}`;
    });
    this.#socket.on("close", () => {
      this.#ending ??= "closed";
      this.#changed();
    });
  }

  /** Resolves with what arrives until it `isComplete`, or with a text that begins with "closed". */
  async ask(text: string, isComplete: (received: string) => boolean): Promise<string> {
    this.#received = "";
    this.#socket.write(text, "latin1");
    while (!isComplete(this.#received)) {
      if (this.#ending !== undefined) return this.#ending;
      await new Promise<void>((resolve) => {
        this.#changed = resolve;
      });
    }
    return this.#received;
  }

  /** Sends a Redis command. Resolves with the parts of the reply, separated by spaces. */
  async command(words: readonly string[]): Promise<string> {
    const bulks = words.map((word) => `$${word.length}\r\n${word}\r\n`).join("");
    const text = await this.ask(`*${words.length}\r\n${bulks}`, (got) => !!firstReply(got));
    return flattened(firstReply(text)?.reply ?? text);
  }

  close(): void {
    this.#socket.destroy();
  }
}

function flattened(reply: Parsed): string {
  return typeof reply === "string" ? reply : reply.map(flattened).join(" ");
}

export async function redis(door: Door, words: readonly string[]): Promise<string> {
  const line = new Line(door);
  try {
    const login = door.token === undefined ? "+OK" : await line.command(["AUTH", door.token]);
    return login === "+OK" ? await line.command(words) : login;
  } finally {
    line.close();
  }
}

/** A gRPC call on a connection of its own. */
export class EtcdCall {
  readonly answers: Message[] = [];
  readonly stream: GrpcStream;
  readonly close: () => void;

  constructor(door: Door, name: MethodName, message: Message) {
    const createConnection = (): Socket => dial(door, "h2");
    const session = connectHttp2(`http://${formatHostPort(door)}`, { createConnection });
    // The stream reports the same error to whoever waits for its end.
    session.on("error", () => {});
    const metadata = door.token === undefined ? {} : { token: door.token };
    const heard = (answer: Message): void => void this.answers.push(answer);
    this.stream = new GrpcStream(session, METHODS[name], heard, metadata);
    this.stream.send(message);
    this.close = () => session.destroy();
  }
}

/** Resolves with "ok", or with the text of the refusal. */
export async function etcd(door: Door, name: MethodName, message: Message): Promise<string> {
  const call = new EtcdCall(door, name, message);
  call.stream.end();
  try {
    const error = await call.stream.ended;
    return error === undefined ? "ok" : String(error["text"]);
  } finally {
    call.close();
  }
}

/** Resolves with "ok", or with the status and the body of the refusal. */
export async function tryHttp(door: Door, line: string, call: HttpCall = {}): Promise<string> {
  const { status, body } = await http(door, line, call);
  return status < 300 ? "ok" : `${status} ${body}`;
}
