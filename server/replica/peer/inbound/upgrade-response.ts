/**
 * The answer to a request for an upgrade: either the connection becomes a stream, or it is closed
 * after an ordinary answer. Node.js does not track the socket of such a request, so this class
 * connects the response to it.
 */
import { type IncomingMessage, ServerResponse } from "node:http";
import { SocketStream } from "../socket-stream.ts";
import type { ByteStream, Headers } from "../wire.ts";

export class UpgradeResponse extends ServerResponse {
  readonly #incoming: IncomingMessage;
  /** The bytes that the caller sent directly after its request. */
  readonly #head: Buffer;

  constructor(incoming: IncomingMessage, head: Buffer) {
    super(incoming);
    this.#incoming = incoming;
    this.#head = head;
    const { socket } = incoming;
    // The connection may be reset while a route still works on the answer. Without a listener, this
    // error would end the process.
    socket.on("error", () => undefined);
    this.assignSocket(socket);
    this.on("finish", () => socket.destroySoon());
  }

  /** Answers 101. From then on, the socket belongs to the stream. */
  switchProtocols(protocol: string, headers: Headers): ByteStream {
    const { socket } = this.#incoming;
    this.writeHead(101, { ...headers, connection: "Upgrade", upgrade: protocol });
    this.flushHeaders();
    this.detachSocket(socket);
    return new SocketStream(socket, this.#head);
  }
}
