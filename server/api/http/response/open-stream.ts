/** An endless answer over node:http. */
import type { ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { RESPONSE_ALREADY_SENT } from "@hono/node-server/utils/response";
import type { OpenedStream, StreamEvents } from "../request/request-view.ts";

/**
 * The body ends with the connection. So each write is one system call without a frame, and the
 * buffer of the socket shows how slow its client is.
 */
export function openStream(
  outgoing: ServerResponse,
  headers: Record<string, string>,
  { drained, closed }: StreamEvents,
): OpenedStream {
  const {
    req,
    req: { socket },
  } = outgoing;
  outgoing.removeHeader("Transfer-Encoding");
  outgoing.writeHead(200, { ...headers, Connection: "close" });
  outgoing.flushHeaders();
  // Both events occur only once; `once` would take a hundred bytes more for each stream.
  outgoing.on("close", closed);
  socket.on("drain", drained);
  // A half-closed connection ends a stream, unlike an ordinary request.
  socket.on("end", () => outgoing.end());
  // A browser sends a kilobyte of headers, which would stay in memory for the whole stream.
  req.headers = {};
  req.rawHeaders = [];
  return { response: RESPONSE_ALREADY_SENT, sink: new SocketSink(outgoing, socket) };
}

class SocketSink {
  readonly #outgoing: ServerResponse;
  readonly #socket: Socket;

  constructor(outgoing: ServerResponse, socket: Socket) {
    this.#outgoing = outgoing;
    this.#socket = socket;
  }

  get unsentBytes(): number {
    return this.#socket.writableLength;
  }

  write(bytes: Uint8Array): boolean {
    return !this.#socket.writable || this.#socket.write(bytes);
  }

  end(): void {
    this.#outgoing.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }
}
