/** Carries JSON and pages over either version of HTTP. */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import { whenUnread } from "../../../platform/port-sockets.ts";
import { RequestHead } from "../call.ts";
import type { Held } from "../held-memory.ts";
import { REASONS } from "../http2/errors.ts";
import { farewell, settingsFrame } from "../http2/frames.ts";
import { header } from "../http2/header-encoder.ts";
import type { Stream } from "../http2/stream.ts";
import { CODES } from "../status.ts";
import { type HttpAnswer, JSON_TYPE } from "./answers.ts";
import { JsonRequest, type RestParts } from "./json-request.ts";

/** The kernel takes this much without waiting for the client. */
const SENT_AT_ONCE_BYTES = 8 * 1024;
/** These calls wait, and then take something for their client. */
const CONTENDING = /^\/v3(?:beta)?\/(?:lock\/lock|election\/campaign)\b/u;
/** The pipelined requests of each socket. node:http does not tell them of the socket's end. */
const pipelined = new WeakMap<Socket, Set<() => void>>();

export function serveHttp1(
  parts: RestParts,
  held: Held,
  request: IncomingMessage,
  response: ServerResponse,
): void {
  const head = new RequestHead();
  head.method = request.method ?? "";
  head.path = request.url ?? "";
  for (const [name, value] of Object.entries(request.headers)) head.see(name, String(value));
  const input = new JsonRequest(parts, head, answerOnResponse(response, held));
  request.on("data", (chunk: Buffer) => {
    const before = input.heldBytes;
    input.data(chunk);
    held(input.heldBytes - before);
  });
  request.on("end", () => {
    held(-input.heldBytes);
    if (!response.destroyed) input.finished();
  });
  response.on("drain", () => input.drained());
  response.on("close", () => input.cancelled());
  const { socket } = request;
  if (response.socket === null) whileQueued(socket, response, () => input.cancelled());
  if (CONTENDING.test(head.path)) {
    const look = (): void => {
      const cutOff = (): void => void (response.writableEnded || socket.destroy());
      response.on("close", whenUnread(socket, parts.clock, cutOff));
    };
    if (response.socket === null) response.once("socket", look);
    else look();
  }
  // A watch or a lock may be silent for as long as it likes, unless its client does not read.
  response.on("timeout", () => {
    if (!request.complete || response.writableLength > 0) response.destroy();
  });
}

/** Calls `cancel` if the socket is closed before the response has its turn. */
function whileQueued(socket: Socket, response: ServerResponse, cancel: () => void): void {
  const queued = pipelined.get(socket) ?? new Set();
  if (!pipelined.has(socket)) {
    pipelined.set(socket, queued);
    socket.once("close", () => {
      for (const one of queued) one();
    });
  }
  queued.add(cancel);
  response.once("socket", () => queued.delete(cancel));
}

function answerOnResponse(response: ServerResponse, held: Held): HttpAnswer {
  let sentBytes = 0;
  return {
    begin: (status, headers) => void response.writeHead(status, headers),
    write: (bytes) => {
      sentBytes += bytes.length;
      held(bytes.length);
      return response.write(bytes, () => held(-bytes.length));
    },
    end: () => {
      // After `end`, node:http takes the connection for idle, and a stop would close it before a
      // slow client has read the rest.
      if (sentBytes <= SENT_AT_ONCE_BYTES) response.end();
      else response.write("", () => response.end());
    },
  };
}

export function answerOnStream(stream: Stream, method: string): HttpAnswer {
  return {
    begin: (status, headers) => {
      const fields = Object.entries({ ":status": String(status), ...headers });
      stream.respond(Buffer.concat(fields.map(([name, value]) => header(name, value))));
    },
    write: (bytes) => method === "HEAD" || stream.write(bytes),
    end: () => stream.end(Buffer.alloc(0)),
  };
}

/** Returns all that a connection gets for which there is no place. Clients try another node. */
export function turnedAway(reason: string, isHttp2: boolean): Buffer {
  if (isHttp2)
    return Buffer.concat([settingsFrame([]), farewell(0, REASONS.refusedStream, reason)]);
  const body = JSON.stringify({ error: reason, code: CODES.unavailable, message: reason });
  const fields = `Content-Type: ${JSON_TYPE}\r\nContent-Length: ${body.length}\r\nConnection: close`;
  return Buffer.from(`HTTP/1.1 503 Service Unavailable\r\n${fields}\r\n\r\n${body}`);
}
