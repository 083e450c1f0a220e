/** Statuses as answers of HTTP. */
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

export const JSON_TYPE = "application/json";

/** An answer in either version of HTTP. */
export interface HttpAnswer {
  /** The names are in lower case. */
  begin(status: number, headers: Readonly<Record<string, string>>): void;
  /** Returns false if the client must read before it gets more. */
  write(bytes: Buffer): boolean;
  end(): void;
}

export function send(
  answer: HttpAnswer,
  status: number,
  type: string,
  pieces: readonly Buffer[],
): void {
  const length = pieces.reduce((sum, piece) => sum + piece.length, 0);
  answer.begin(status, { "content-type": type, "content-length": String(length) });
  for (const piece of pieces) answer.write(piece);
  answer.end();
}

export function sendObject(answer: HttpAnswer, status: number, body: object): void {
  send(answer, status, JSON_TYPE, [Buffer.from(JSON.stringify(body))]);
}

export function sendStatus(answer: HttpAnswer, { code, text, advice }: Status): void {
  sendObject(answer, HTTP_STATUS[code], { error: text, code, message: text, advice });
}

/** The last line of a stream that did not end by itself. */
export function lastLine({ code, text }: Status): string {
  const error = { grpc_code: code, http_code: HTTP_STATUS[code], message: text };
  return `${JSON.stringify({ error })}\n`;
}
