/**
 * What a Fetch Request cannot tell: the unchanged target, the state of the connection, and a body
 * that counts against the node's memory. Hono has it as a binding. The accelerator has no Request,
 * so the functions that both call read the method and the headers here, too.
 */
import type { RequestRefusal } from "../response/refusal.ts";
import type { Awaitable } from "../routing/awaitable.ts";
import type { RequestRecord } from "./request-record.ts";

export interface RequestView {
  readonly method: string;
  /** Path and query, beginning with a slash. */
  readonly target: string;
  /** Set for a request within another one (tunnel.ts), which was counted already. */
  readonly isTunnelled?: true;
  /** Set for a call in a batch, which must not wait, and whose answer must be small. */
  readonly batch?: AnswerRoom | undefined;
  /** True while the client waits for permission to send its body (`Expect: 100-continue`). */
  readonly awaitsContinue: boolean;
  /** The address of the connection, possibly of a proxy; undefined without a connection. */
  readonly remoteAddress: string | undefined;
  /** The request is refused while tokens are off (admission/embedded-port.ts). */
  readonly needsToken?: boolean | undefined;

  /** What the node notes of the request; undefined without a port. */
  readonly record?: RequestRecord | undefined;

  /** `name` in lower case. */
  header(name: string): string | undefined;

  /**
   * For an answer that may take long: calls `run` if the client has disconnected or may have, or if
   * this server is about to stop. Undefined without a connection. A client may have disconnected
   * if it has closed its sending side, or has sent more than is read; `onHalfClosed` is called for
   * these cases, if it is given. The body must have been read.
   */
  whenGone?(run: (who: "client" | "server") => void, onHalfClosed?: () => void): void;

  /**
   * Calls `run` with the size of the request and its answer, once both are complete. Undefined
   * without a connection.
   */
  whenCounted?(run: (bytes: number) => void): void;

  /** Closes the connection; undefined if there is none, so that only the answer can fail. */
  hangUp?(): void;

  /**
   * Begins an endless answer, or returns why that is impossible. Undefined if all answers must be
   * complete.
   */
  openStream?(headers: Record<string, string>, events: StreamEvents): OpenedStream | RequestRefusal;

  /** Reads the whole body. A body that was cut off is refused. */
  body(bytesMax: number): Awaitable<Buffer | RequestRefusal>;
}

export interface AnswerRoom {
  /** Returns whether the answer may show so many more bytes of values, and counts them. */
  take(bytes: number): boolean;
}

export interface StreamEvents {
  /** The client has read the data, after a write that returned false. */
  drained(): void;
  /** Called once when the stream ends, for any reason. */
  closed(): void;
}

export interface OpenedStream {
  /** The handler must return this response. */
  readonly response: Response;
  readonly sink: {
    /** Returns false if the client is slower, and the writer must wait. */
    write(bytes: Uint8Array): boolean;
    end(): void;
    readonly unsentBytes: number;
  };
}
