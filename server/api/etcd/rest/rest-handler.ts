/**
 * etcd's JSON over HTTP/1.1: each method has a path, and its message is the body. The messages of a
 * stream come as lines; a request has one message, or several as lines.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { SiteCheck } from "../../http/index.ts";
import { checkBrowser } from "../browsers.ts";
import { clientOf } from "../client-of.ts";
import type { Leadership } from "../grpc/call.ts";
import type { Held, HeldMemory } from "../held-memory.ts";
import { ETCD_LIMITS } from "../limits.ts";
import type { Done, Method, StreamMethod } from "../method.ts";
import type { Methods } from "../methods.ts";
import { CODES, OK, REQUEST_TOO_LARGE, Status } from "../status.ts";
import type { Visitor, Visitors } from "../visitors.ts";
import { JSON_FORM } from "../wire/form.ts";
import { beginLines, lastLine, sendJson, sendStatus } from "./answers.ts";
import type { Pages } from "./pages.ts";

export interface RestParts {
  readonly methods: Pick<Methods, "find">;
  readonly visitors: Visitors;
  readonly leadership: Leadership;
  readonly memory: Pick<HeldMemory, "of">;
  readonly sites: SiteCheck;
  readonly pages: Pages;
}

/** Base64 is longer by a third, and names and braces are around it. */
const BODY_BYTES_MAX = 2 * ETCD_LIMITS.messageBytesMax;
const NOT_FOUND = new Status(CODES.notFound, "Not Found");
const NOT_ALLOWED = new Status(CODES.unimplemented, "Method Not Allowed");

export function restHandler(parts: RestParts) {
  return (request: IncomingMessage, response: ServerResponse): void => {
    const [path = ""] = (request.url ?? "").split("?");
    const method = parts.methods.find(path);
    if (method === undefined) {
      if (!parts.pages.answer(path, request, response)) sendStatus(response, NOT_FOUND);
      return;
    }
    const { origin, host } = request.headers;
    const refusal =
      request.method === "POST" ? checkBrowser(parts.sites, origin, host) : NOT_ALLOWED;
    if (refusal !== undefined) {
      sendStatus(response, refusal);
      return;
    }
    const held = parts.memory.of(request.socket);
    takeBody(request, held, (body) => {
      if (body instanceof Status) return sendStatus(response, body);
      const client = clientOf(request.socket);
      if (method.isForStrangers === true) {
        return answer(method, parts.visitors.strangerFrom(client.address), body, response, held);
      }
      const token = request.headers.authorization;
      parts.visitors.admit({ token, ...client }, (visitor) => {
        if (visitor instanceof Status) sendStatus(response, visitor);
        else answer(method, visitor, body, response, held);
      });
    });
  };
}

function takeBody(
  request: IncomingMessage,
  held: Held,
  done: (body: Buffer | Status) => void,
): void {
  const chunks: Buffer[] = [];
  let bytes = 0;
  let heldBytes = 0;
  request.on("data", (chunk: Buffer) => {
    bytes += chunk.length;
    const isTooLarge = bytes > BODY_BYTES_MAX;
    if (isTooLarge) chunks.length = 0;
    else chunks.push(chunk);
    const before = heldBytes;
    heldBytes = isTooLarge ? 0 : bytes;
    held.add(heldBytes - before);
  });
  request.on("end", () => {
    held.add(-heldBytes);
    done(bytes > BODY_BYTES_MAX ? REQUEST_TOO_LARGE : Buffer.concat(chunks));
  });
}

function answer(
  method: Method,
  visitor: Visitor,
  body: Buffer,
  response: ServerResponse,
  held: Held,
): void {
  // The client has left while it was looked up, and nothing would end a stream later.
  if (response.destroyed) return;
  if (method.kind === "stream") {
    answerStream(method, visitor, body, response, held);
    return;
  }
  const caller = {
    get isWaiting(): boolean {
      return !response.destroyed;
    },
  };
  const done: Done = (answered) => {
    if (answered instanceof Status) {
      sendStatus(response, answered);
      return;
    }
    const bytes = sendJson(response, 200, "pieces" in answered ? answered.pieces : [answered]);
    held.add(bytes);
    response.once("finish", () => held.add(-bytes));
  };
  method.call(visitor, JSON_FORM, body, done, caller);
}

function answerStream(
  method: StreamMethod,
  visitor: Visitor,
  body: Buffer,
  response: ServerResponse,
  held: Held,
): void {
  let isOver = false;
  const close = (): void => {
    if (isOver) return;
    isOver = true;
    forget();
    inlet.closed();
  };
  const end = (status: Status): void => {
    if (isOver) return;
    close();
    if (!response.headersSent && status !== OK) {
      sendStatus(response, status);
      return;
    }
    response.end(status === OK ? undefined : lastLine(status));
  };
  const forget = visitor.stay(end);
  const inlet = method.open(visitor, JSON_FORM, {
    send: (message) => {
      if (isOver) return true;
      if (!response.headersSent) beginLines(response);
      held.add(message.length);
      return response.write(`{"result":${message.toString()}}\n`, () => held.add(-message.length));
    },
    end,
  });
  response.on("drain", () => inlet.drained());
  response.on("close", close);
  // A stream may be silent for as long as it likes, unless its client does not read.
  response.on("timeout", () => {
    if (response.writableLength > 0) response.destroy();
  });
  for (const message of messagesIn(body)) if (!isOver) inlet.receive(message);
  inlet.finished();
}

/** One message may have several lines, and each line may be a message. */
function messagesIn(body: Buffer): readonly Buffer[] {
  const lines = body.toString().split("\n");
  const filled = lines.filter((line) => line.trim() !== "");
  return filled.every(isJson) ? filled.map((line) => Buffer.from(line)) : [body];
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}
