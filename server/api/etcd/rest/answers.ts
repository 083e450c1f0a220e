/** Statuses as answers of HTTP. */
import type { ServerResponse } from "node:http";
import { CODES, type Code, type Status } from "../status.ts";

const HTTP_STATUS: Readonly<Record<Code, number>> = {
  [CODES.ok]: 200,
  [CODES.cancelled]: 408,
  [CODES.unknown]: 500,
  [CODES.invalidArgument]: 400,
  [CODES.deadlineExceeded]: 504,
  [CODES.notFound]: 404,
  [CODES.permissionDenied]: 403,
  [CODES.resourceExhausted]: 429,
  [CODES.failedPrecondition]: 400,
  [CODES.outOfRange]: 400,
  [CODES.unimplemented]: 501,
  [CODES.internal]: 500,
  [CODES.unavailable]: 503,
  [CODES.dataLoss]: 500,
  [CODES.unauthenticated]: 401,
};

const JSON_TYPE = "application/json";
/** The kernel takes this much without waiting for the client. */
const SENT_AT_ONCE_BYTES = 8 * 1024;

/** Returns the size of the answer. */
export function sendJson(
  response: ServerResponse,
  status: number,
  pieces: readonly Buffer[],
): number {
  const length = pieces.reduce((sum, piece) => sum + piece.length, 0);
  response.writeHead(status, { "Content-Type": JSON_TYPE, "Content-Length": length });
  for (const piece of pieces) response.write(piece);
  // After `end`, node:http takes the connection for idle, and a stop would close it before a slow
  // client has read the rest.
  if (length <= SENT_AT_ONCE_BYTES) response.end();
  else response.write("", () => response.end());
  return length;
}

export function sendObject(response: ServerResponse, status: number, body: object): void {
  sendJson(response, status, [Buffer.from(JSON.stringify(body))]);
}

export function sendStatus(response: ServerResponse, { code, text }: Status): void {
  sendObject(response, HTTP_STATUS[code], { error: text, code, message: text });
}

/** The last line of a stream that did not end by itself. */
export function lastLine({ code, text }: Status): string {
  const error = { grpc_code: code, http_code: HTTP_STATUS[code], message: text };
  return `${JSON.stringify({ error })}\n`;
}

/** Streams have no length, and send each message as soon as it exists. */
export function beginLines(response: ServerResponse): void {
  response.writeHead(200, { "Content-Type": JSON_TYPE });
}
