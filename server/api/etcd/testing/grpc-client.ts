/** A gRPC client on node:http2, which is another implementation than the one that it tests. */
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from "node:http2";
import { MESSAGE_HEAD_BYTES, PROTOBUF } from "../wire/form.ts";
import type { Given, MessageType } from "../wire/message.ts";

export interface Ended {
  readonly code: number;
  readonly text: string;
}

export class GrpcClient {
  readonly session: ClientHttp2Session;

  constructor(port: number) {
    this.session = connect(`http://127.0.0.1:${port}`);
  }

  open(method: string, metadata: Readonly<Record<string, string>> = {}): GrpcStream {
    const stream = this.session.request({
      ":method": "POST",
      ":path": method.startsWith("/") ? method : `/etcdserverpb.${method}`,
      "content-type": "application/grpc",
      te: "trailers",
      ...metadata,
    });
    return new GrpcStream(stream);
  }

  /** Resolves with the answer, or with how the call ended without one. */
  async call<Request, Response>(
    method: string,
    [request, response]: readonly [MessageType<Request>, MessageType<Response>],
    message: Given<Request>,
    metadata: Readonly<Record<string, string>> = {},
  ): Promise<Response | Ended> {
    const stream = this.open(method, metadata);
    stream.send(request, message);
    stream.finish();
    const ended = await stream.ended;
    const [answer] = stream.messages;
    return answer === undefined ? ended : PROTOBUF.decode(response, answer);
  }

  async close(): Promise<void> {
    await new Promise<void>((resolve) => this.session.close(resolve));
  }
}

export class GrpcStream {
  readonly messages: Buffer[] = [];
  readonly ended: Promise<Ended>;
  readonly #stream: ClientHttp2Stream;
  #rest = Buffer.alloc(0);
  #onMessage: (() => void) | undefined;

  constructor(stream: ClientHttp2Stream) {
    this.#stream = stream;
    let status: Ended = { code: -1, text: "no status" };
    const note = (headers: Readonly<Record<string, unknown>>): void => {
      const { "grpc-status": code, "grpc-message": text = "" } = headers;
      if (code !== undefined) status = { code: Number(code), text: decodeURIComponent(`${text}`) };
    };
    stream.on("response", note);
    stream.on("trailers", note);
    stream.on("data", (chunk: Buffer) => this.#take(chunk));
    this.ended = new Promise((resolve, reject) => {
      stream.on("close", () => resolve(status));
      stream.on("error", reject);
    });
  }

  #take(chunk: Buffer): void {
    this.#rest = Buffer.concat([this.#rest, chunk]);
    while (this.#rest.length >= MESSAGE_HEAD_BYTES) {
      const end = MESSAGE_HEAD_BYTES + this.#rest.readUInt32BE(1);
      if (this.#rest.length < end) return;
      this.messages.push(this.#rest.subarray(MESSAGE_HEAD_BYTES, end));
      this.#rest = this.#rest.subarray(end);
      this.#onMessage?.();
    }
  }

  send<Message>(type: MessageType<Message>, message: Given<Message>): void {
    this.#stream.write(PROTOBUF.encode(type, message));
  }

  finish(): void {
    this.#stream.end();
  }

  pause(): void {
    this.#stream.pause();
  }

  resume(): void {
    this.#stream.resume();
  }

  cancel(): void {
    this.#stream.close();
  }

  /** Unlike `cancel`, this does not finish the request first. */
  reset(): void {
    this.#stream.destroy();
  }

  /** Resolves with the first messages once there are so many. */
  async take<Message>(type: MessageType<Message>, count: number): Promise<readonly Message[]> {
    while (this.messages.length < count) {
      await new Promise<void>((resolve) => {
        this.#onMessage = resolve;
      });
    }
    return this.messages.splice(0, count).map((bytes) => PROTOBUF.decode(type, bytes));
  }
}
