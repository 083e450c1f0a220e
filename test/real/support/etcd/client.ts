/**
 * A client for one server with etcd's v3 API. It sends the same messages by gRPC, over HTTP/2, and
 * to the JSON gateway, over HTTP/1.1, and returns answers and errors in one form.
 */
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { METHODS, type Method, type MethodName, type Shape } from "./messages.ts";
import { fromBytes, fromJson, type Message, toBytes, toJson, type Value } from "./wire.ts";

export type Form = "grpc" | "json";

/** An error has `code` and `text`, and over JSON also the HTTP status and all that was sent. */
export type EtcdOutcome = { readonly answer: Message } | { readonly error: Message };

const PREFIX_BYTES = 5;
const LIMIT_MS = 20_000;

export class EtcdClient {
  readonly #address: string;
  readonly #session: ClientHttp2Session;

  constructor(address: string) {
    this.#address = address;
    this.#session = connect(`http://${address}`);
    // Whoever waits for an answer is told by the stream.
    this.#session.on("error", () => {});
  }

  async call(name: MethodName, request: Message, form: Form): Promise<EtcdOutcome> {
    const method = METHODS[name];
    return form === "json"
      ? await this.#callJson(method, request)
      : await this.#callGrpc(method, request);
  }

  async #callGrpc(method: Method, request: Message): Promise<EtcdOutcome> {
    let answer: Message = {};
    const stream = new GrpcStream(this.#session, method, (message) => {
      answer = message;
    });
    stream.send(request);
    stream.end();
    const error = await stream.ended;
    return error === undefined ? { answer } : { error };
  }

  async #callJson(method: Method, request: Message): Promise<EtcdOutcome> {
    const response = await fetch(`http://${this.#address}${method.json}`, {
      method: "POST",
      body: JSON.stringify(toJson(method.request, request)),
      signal: AbortSignal.timeout(LIMIT_MS),
    });
    const body: unknown = JSON.parse(await response.text());
    if (!response.ok) return { error: { status: String(response.status), ...loose(body) } };
    return {
      answer: fromJson(method.isStream ? resultOf(method.response) : method.response, body),
    };
  }

  /** Opens a stream of watches. `onMessage` gets each response. */
  watch(onMessage: (message: Message) => void): GrpcStream {
    return new GrpcStream(this.#session, METHODS.Watch, onMessage);
  }

  close(): void {
    this.#session.destroy();
  }
}

/** The gateway wraps each message of a stream. */
function resultOf(response: Shape): Shape {
  return () => ({ result: { number: 1, kind: { message: response }, isRepeated: false } });
}

/** Before version 3.6, etcd sent the message a second time, as `error`. Both forms are right. */
function loose(body: unknown): Message {
  if (typeof body !== "object" || body === null) return { body: String(body) };
  const fields = Object.entries(body);
  const message: unknown = fields.find(([name]) => name === "message")?.[1];
  return Object.fromEntries(
    fields
      .filter(([name, value]) => name !== "error" || value !== message)
      .map(([name, value]: [string, unknown]): [string, Value] => [
        name,
        typeof value === "string" ? value : JSON.stringify(value),
      ]),
  );
}

export class GrpcStream {
  /** Resolves with the error, or with undefined if there was none. */
  readonly ended: Promise<Message | undefined>;
  readonly #stream: ClientHttp2Stream;
  readonly #method: Method;
  #received = Buffer.alloc(0);

  constructor(
    session: ClientHttp2Session,
    method: Method,
    onMessage: (message: Message) => void,
    metadata: Readonly<Record<string, string>> = {},
  ) {
    this.#method = method;
    this.#stream = session.request({
      ":method": "POST",
      ":path": method.grpc,
      "content-type": "application/grpc",
      te: "trailers",
      ...metadata,
    });
    this.#stream.on("data", (chunk: Buffer) => {
      this.#received = Buffer.concat([this.#received, chunk]);
      for (const message of this.#messages()) onMessage(message);
    });
    this.ended = new Promise((resolve, reject) => {
      const end = (headers: Readonly<Record<string, unknown>>): void => {
        const code = headers["grpc-status"];
        if (code === undefined) return;
        const text = decodeURIComponent(String(headers["grpc-message"] ?? ""));
        resolve(code === "0" ? undefined : { code: String(code), text });
      };
      // An error without an answer has its status in the headers.
      this.#stream.on("response", end);
      this.#stream.on("trailers", end);
      this.#stream.on("error", reject);
      this.#stream.on("close", () => {
        const how = `${method.grpc} ended without a status (${this.#stream.rstCode})`;
        reject(new Error(how));
      });
    });
    this.ended.catch(() => {});
  }

  send(request: Message): void {
    const bytes = toBytes(this.#method.request, request);
    const prefix = Buffer.alloc(PREFIX_BYTES);
    prefix.writeUInt32BE(bytes.length, 1);
    this.#stream.write(Buffer.concat([prefix, bytes]));
  }

  end(): void {
    this.#stream.end();
  }

  cancel(): void {
    this.#stream.destroy();
  }

  *#messages(): Generator<Message> {
    while (this.#received.length >= PREFIX_BYTES) {
      const end = PREFIX_BYTES + this.#received.readUInt32BE(1);
      if (this.#received.length < end) return;
      const bytes = this.#received.subarray(PREFIX_BYTES, end);
      this.#received = this.#received.subarray(end);
      yield fromBytes(this.#method.response, bytes);
    }
  }
}
