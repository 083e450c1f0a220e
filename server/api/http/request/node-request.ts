/**
 * A request of node:http for the handlers. Nothing is copied, so it costs only one small object.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import type { Clock } from "../../../../raft/index.ts";
import type { Holding, MemoryAccount } from "../../../platform/memory-account.ts";
import { whenUnread } from "../../../platform/port-sockets.ts";
import type { Streams } from "../admission/streams.ts";
import { openStream } from "../response/open-stream.ts";
import { badRequest, RequestRefusal, tooLarge } from "../response/refusal.ts";
import type { Awaitable } from "../routing/awaitable.ts";
import type { RequestRecord } from "./request-record.ts";
import type { OpenedStream, RequestView, StreamEvents } from "./request-view.ts";

/** Data that all requests of a server share. */
export interface Shared {
  readonly clock: Pick<Clock, "soon">;
  readonly memory: MemoryAccount;
  readonly streams: Streams;
  /** See `App`. */
  readonly app: { readonly waiting: Set<() => void> };
}

type RecordedResponse = ServerResponse & { readonly record?: RequestRecord };

const INCOMPLETE = badRequest("The body is incomplete.");
const NO_ROOM = new RequestRefusal(
  "OVERLOADED",
  "Other requests fill the memory of this node. Try again.",
);
/** A body up to this size uses the reserve, in however many chunks it arrives. */
const SMALL_BYTES = 64 * 1024;
const EMPTY = Buffer.alloc(0);
/** The interval at which the system checks whether a silent client still exists. */
const ALIVE_MS = 10_000;

/** Requests that were refused while their body was arriving. The rest of it may still follow. */
export const refusedRequests = new WeakSet<IncomingMessage>();

export class NodeRequest implements RequestView {
  readonly record: RequestRecord | undefined;
  readonly #incoming: IncomingMessage;
  readonly #outgoing: ServerResponse;
  readonly #shared: Shared;
  #bodyBytes = 0;

  constructor(incoming: IncomingMessage, outgoing: RecordedResponse, shared: Shared) {
    this.record = outgoing.record;
    this.#shared = shared;
    this.#incoming = incoming;
    this.#outgoing = outgoing;
  }

  get method(): string {
    return this.#incoming.method ?? "GET";
  }

  /** Unchanged, because keys are never normalised. */
  get target(): string {
    return this.#incoming.url ?? "/";
  }

  get awaitsContinue(): boolean {
    return awaitsContinue(this.#incoming);
  }

  get remoteAddress(): string | undefined {
    return this.#incoming.socket.remoteAddress;
  }

  header(name: string): string | undefined {
    const value = this.#incoming.headers[name];
    return typeof value === "object" ? value.join(", ") : value;
  }

  whenGone(run: (who: "client" | "server") => void, onHalfClosed?: () => void): void {
    const { socket } = this.#incoming;
    const { app, clock } = this.#shared;
    const { waiting } = app;
    const outgoing = this.#outgoing;
    const stop = (): void => {
      if (waiting.delete(stop)) run("server");
    };
    const end = (): void => {
      socket.off("end", halfClosed);
      stopLooking();
      if (waiting.delete(stop) && !outgoing.writableFinished) run("client");
    };
    const halfClosed = onHalfClosed ?? end;
    // A body that no handler reads would hide the end of the connection, too.
    this.#incoming.resume();
    const stopLooking = whenUnread(socket, clock, halfClosed);
    waiting.add(stop);
    if (this.record !== undefined) this.record.startedMs = undefined;
    // No data is transferred while the client waits, so the timeout must not apply.
    socket.setTimeout(0);
    socket.setKeepAlive(true, ALIVE_MS);
    socket.once("end", halfClosed);
    outgoing.once("close", end);
    if (socket.destroyed) end();
    else if (socket.readableEnded) halfClosed();
  }

  whenCounted(run: (bytes: number) => void): void {
    const { socket, headers } = this.#incoming;
    const read = socket.bytesRead;
    const written = socket.bytesWritten;
    this.#outgoing.once("close", () => {
      // Everything that arrived with the headers was read before, so further data may be the next
      // request.
      const body = Number(headers["content-length"]) || socket.bytesRead - read;
      run(body + socket.bytesWritten - written);
    });
  }

  hangUp(): void {
    this.#incoming.socket.destroy();
  }

  openStream(headers: Record<string, string>, events: StreamEvents): OpenedStream | RequestRefusal {
    const refusal = this.#shared.streams.admit(this.#outgoing, this.#bodyBytes);
    return refusal === undefined
      ? openStream(this.#outgoing, headers, events)
      : new RequestRefusal("TOO_MANY_CONNECTIONS", refusal);
  }

  body(bytesMax: number): Awaitable<Buffer | RequestRefusal> {
    // The client may have left while its token was looked up.
    if (this.#incoming.destroyed) return INCOMPLETE;
    return new Promise((resolve) => this.#read(bytesMax, resolve));
  }

  /**
   * Bodies are counted from their arrival, because a chunked one does not say its length, until
   * they are answered, because the operation may wait. The rest of a body that is too large is
   * dropped. A body without room is dropped, too, but refused only at its end, so that the
   * connection can be used again.
   */
  #read(bytesMax: number, done: (body: Buffer | RequestRefusal) => void): void {
    const incoming = this.#incoming;
    const { memory } = this.#shared;
    let chunks: Buffer[] | undefined;
    let first: Buffer = EMPTY;
    let bytes = 0;
    /** All chunks but the first. Most bodies have only one. */
    let holding: Holding | undefined;
    let isDone = false;
    let isDropped = false;

    const drop = (): void => {
      isDropped = true;
      chunks = undefined;
      holding?.close();
    };
    const finish = (body: Buffer | RequestRefusal): void => {
      if (isDone) return;
      isDone = true;
      this.#bodyBytes = bytes;
      chunks = undefined;
      first = EMPTY;
      if (holding !== undefined) this.#holdUntilAnswered(holding, body);
      done(body);
    };
    incoming.on("data", (chunk: Buffer) => {
      if (isDone) return;
      bytes += chunk.length;
      if (bytes > bytesMax) {
        finish(tooLarge(bytesMax));
      } else if (first.length === 0) {
        first = chunk;
      } else if (!isDropped) {
        holding ??= memory.open("http-bodies").waitsForClient(drop);
        chunks ??= [first];
        chunks.push(chunk);
        holding.progressed(chunk.length);
        if (bytes <= SMALL_BYTES) holding.add(chunk.length);
        else if (!holding.reserve(chunk.length)) drop();
      }
    });
    incoming.on("end", () => {
      if (refusedRequests.has(incoming)) finish(INCOMPLETE);
      else if (isDropped) finish(NO_ROOM);
      else finish(chunks === undefined ? first : Buffer.concat(chunks));
    });
    // "close" always occurs. It occurs before "end" only if the request was cut off.
    incoming.on("close", () => finish(INCOMPLETE));

    // A client with `Expect` only sends its body after this confirmation.
    if (incoming.headers.expect !== undefined && incoming.httpVersionMinor > 0) {
      this.#outgoing.writeContinue();
    }
  }

  #holdUntilAnswered(holding: Holding, body: Buffer | RequestRefusal): void {
    holding.waitsForNode();
    if (body instanceof RequestRefusal || this.#incoming.socket.destroyed) holding.close();
    else this.#outgoing.once("close", () => holding.close());
  }
}

/** Whether the body has arrived meanwhile does not count, so that timing decides no answer. */
export function awaitsContinue(incoming: IncomingMessage): boolean {
  return incoming.headers.expect !== undefined && !incoming.readableEnded;
}
