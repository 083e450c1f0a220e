/**
 * Answers without Hono: for requests that the parser or the gate refuses, and for sockets without a
 * valid request. They have the same JSON format as all others.
 */
import { type IncomingMessage, ServerResponse, STATUS_CODES } from "node:http";
import type { Socket } from "node:net";
import { ERRORS } from "../../../../clients/contract.ts";
import type { Clock } from "../../../../raft/index.ts";
import { awaitsContinue, refusedRequests } from "../request/node-request.ts";
import { errorHeaders, errorJson } from "./error-response.ts";
import type { NodeHeaders } from "./node-headers.ts";
import { closesConnection, type RequestRefusal } from "./refusal.ts";

/** Answers a request that does not reach the application. */
export function answerRefusal(
  incoming: IncomingMessage,
  outgoing: ServerResponse,
  refusal: RequestRefusal,
): void {
  const close = closesConnection(refusal, awaitsContinue(incoming));
  incoming.resume();
  const extras = { close };
  const body = `${errorJson(refusal.code, refusal.message, extras)}\n`;
  outgoing.writeHead(ERRORS[refusal.code].status, {
    ...errorHeaders(refusal.code, extras),
    "Content-Length": Buffer.byteLength(body),
  });
  outgoing.end(body);
}

/**
 * Answers on a socket whose bytes are not HTTP, and closes it. If an earlier request still waits
 * for its answer, the connection is closed without one, so that the client does not mistake this
 * answer for that of the request.
 */
export function answerBrokenSocket(
  socket: Socket,
  { code, message }: RequestRefusal,
  node: NodeHeaders,
): void {
  if (socket.writable && isAnswerUnambiguous(socket)) {
    const arriving = answerInFlight(socket)?.req;
    if (arriving !== undefined) refusedRequests.add(arriving);
    const body = `${errorJson(code, message, {})}\n`;
    const { status } = ERRORS[code];
    const lines = [`HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ""}`];
    const headers = errorHeaders(code, { close: true });
    node.addTo(headers);
    for (const [name, value] of Object.entries(headers)) {
      lines.push(`${name}: ${value}`);
    }
    lines.push(`Content-Length: ${Buffer.byteLength(body)}`);
    socket.write(`${lines.join("\r\n")}\r\n\r\n${body}`);
  }
  socket.destroySoon();
}

/** How long data is still read from a connection that is being closed. */
const LINGER_MS = 500;

/**
 * Closes a connection gently: half-closes it, then reads and drops data for a moment. Closing it
 * with unread data would send a reset, which can overtake the answer.
 */
export function endGently(socket: Socket, clock: Clock): void {
  if (socket.writableEnded) return;
  socket.end();
  const timer = clock.after(LINGER_MS, () => socket.destroy());
  socket.once("end", () => socket.destroy());
  socket.once("close", () => timer.cancel());
}

/** Returns the answer that node:http is sending on this socket, if any. */
export function answerInFlight(socket: Socket): ServerResponse | undefined {
  // This field is not public, but the default `clientError` handler of Node.js uses it, too.
  const inFlight: unknown = Reflect.get(socket, "_httpMessage");
  return inFlight instanceof ServerResponse ? inFlight : undefined;
}

function isAnswerUnambiguous(socket: Socket): boolean {
  const inFlight = answerInFlight(socket);
  if (inFlight === undefined) return true;
  // The request is still arriving, so it is the malformed one itself, and had no effect.
  return !inFlight.headersSent && !inFlight.req.complete;
}
