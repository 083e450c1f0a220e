/**
 * The body of a POST with messages, in the same frames as on a stream. Its messages take effect
 * only when the whole body was checked.
 */
import type { IncomingMessage } from "node:http";
import { LONG_FRAME_BYTES_MAX } from "../../../platform/limits.ts";
import { PeerProtocolError } from "../errors.ts";
import { checkMessage } from "../inbound/inbound-stream.ts";
import type { AcceptedCall } from "../inbound/peer-door.ts";
import type { PeerMessage } from "../peer-message.ts";
import { BodyOpener } from "../security/seal.ts";
import { FRAMES } from "./frame.ts";
import { FrameReader } from "./frame-reader.ts";
import { decodeFrame } from "./peer-codec.ts";

/** The number of bytes that may wait for one peer. The frame that fills an outbox may exceed it. */
export const OUTBOX_BYTES_MAX = 16 * 1024 * 1024;
const BODY_BYTES_MAX = OUTBOX_BYTES_MAX + LONG_FRAME_BYTES_MAX;

export type MessagesBody =
  | { readonly kind: "messages"; readonly messages: readonly PeerMessage[] }
  | { readonly kind: "refused"; readonly status: 400 | 413; readonly code: string };

export async function receiveMessages(
  incoming: IncomingMessage,
  call: AcceptedCall,
  ownTerm: number,
): Promise<MessagesBody> {
  if (Number(incoming.headers["content-length"] ?? 0) > BODY_BYTES_MAX) return TOO_LARGE;
  const reader = new MessagesReader(call, ownTerm);
  try {
    for await (const chunk of bodyChunks(incoming)) {
      if (!reader.push(chunk)) return TOO_LARGE;
    }
    return reader.end();
  } catch (error) {
    if (error instanceof PeerProtocolError) return refused(error.code);
    if (incoming.errored !== null) return refused("ABORTED");
    throw error;
  }
}

/** Throws a `PeerProtocolError` at the first fault. */
export class MessagesReader {
  readonly #call: AcceptedCall;
  readonly #ownTerm: number;
  readonly #body: BodyOpener;
  readonly #frames = new FrameReader(FRAMES);
  readonly #messages: PeerMessage[] = [];
  #bodyBytes = 0;

  constructor(call: AcceptedCall, ownTerm: number) {
    this.#ownTerm = ownTerm;
    this.#call = call;
    this.#body = new BodyOpener(call.keys.fromCaller);
  }

  /** False when the body is too large. */
  push(chunk: Buffer): boolean {
    this.#bodyBytes += chunk.length;
    if (this.#bodyBytes > BODY_BYTES_MAX) return false;
    this.#frames.push(this.#body.push(chunk));
    for (let frame = this.#frames.next(); frame !== undefined; frame = this.#frames.next()) {
      const message = decodeFrame(frame);
      if (message === undefined) continue;
      checkMessage(message, this.#call.handshake, this.#ownTerm);
      this.#messages.push(message);
    }
    return true;
  }

  end(): MessagesBody {
    this.#body.end();
    if (!this.#frames.isAtBoundary) return refused("CUT_SHORT");
    return { kind: "messages", messages: this.#messages };
  }
}

/**
 * Returns the body of a request. If the reader stops early, the socket stays open, so that it can
 * still answer.
 */
export function bodyChunks(incoming: IncomingMessage): AsyncIterable<Buffer> {
  return incoming.iterator({ destroyOnReturn: false });
}

const TOO_LARGE: MessagesBody = { kind: "refused", status: 413, code: "BODY_TOO_LARGE" };

function refused(code: string): MessagesBody {
  return { kind: "refused", status: 400, code };
}
