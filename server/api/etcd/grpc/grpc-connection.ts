/** A connection of HTTP/2. Its requests are calls of gRPC, or the same as over HTTP/1.1. */
import { RequestHead } from "../call.ts";
import { Http2Connection, type Port } from "../http2/connection.ts";
import type { Input, Receiver, Stream } from "../http2/stream.ts";
import { ETCD_LIMITS } from "../limits.ts";
import { JsonRequest, type RestParts } from "../rest/json-request.ts";
import { answerOnStream } from "../rest/transports.ts";
import { GrpcRequest } from "./grpc-request.ts";

export interface GrpcConnectionParts extends Omit<RestParts, "released"> {
  readonly port: Port;
  /** The memory of the connection's buffers or open streams has grown, or shrunk. */
  readonly held?: ((bytes: number, what: "buffers" | "streams") => void) | undefined;
}

export class GrpcConnection {
  readonly #connection: Http2Connection;

  constructor({ port, held, ...parts }: GrpcConnectionParts) {
    const released = (): void => this.#connection.released();
    const shared = { ...parts, released };
    this.#connection = new Http2Connection({
      port,
      held,
      clock: parts.clock,
      streamsMax: ETCD_LIMITS.callsMax,
      receive: () => new Request(shared),
    });
  }

  receive(chunk: Buffer): void {
    this.#connection.receive(chunk);
  }

  /** Whether the client must read before it gets more answers. */
  get isFull(): boolean {
    return this.#connection.isFull;
  }

  /** Whether the client has completed its greeting. */
  get hasBegun(): boolean {
    return this.#connection.hasBegun;
  }

  get heldBytes(): number {
    return this.#connection.heldBytes;
  }

  ping(id: number): void {
    this.#connection.ping(id);
  }

  drained(): void {
    this.#connection.drained();
  }

  stop(): void {
    this.#connection.stop();
  }

  closed(): void {
    this.#connection.closeAll();
  }
}

class Request extends RequestHead implements Receiver {
  readonly #parts: RestParts;

  constructor(parts: RestParts) {
    super();
    this.#parts = parts;
  }

  open(stream: Stream): Input {
    const isGrpc =
      this.contentType.startsWith("application/grpc") || this.path.startsWith("/etcdserverpb.");
    return isGrpc
      ? new GrpcRequest(this.#parts, this, stream)
      : new JsonRequest(this.#parts, this, answerOnStream(stream, this.method));
  }
}
