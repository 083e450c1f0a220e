/**
 * The interface between the peer protocol and the network below it. It has connections on which
 * requests are sent one after another, and byte streams, which a request can turn its connection
 * into. `HttpNetwork` uses HTTP on sockets; the simulator has its own implementation with simulated
 * time. Types only.
 *
 * Every operation completes by a callback. No callback is called for a closed object, or before the
 * call that caused it has returned.
 */

export type Headers = Readonly<Record<string, string>>;
/** Received headers, which are not verified. */
export type ReceivedHeaders = Readonly<Record<string, string | readonly string[] | undefined>>;

export interface CallLine {
  readonly method: "GET" | "POST";
  readonly path: string;
}

export interface WireRequest extends CallLine {
  readonly headers: Headers;
}

export interface WireAnswer {
  readonly status: number;
  readonly headers: ReceivedHeaders;
  /** Only an answer with the status 200 has one. */
  readonly body?: string | undefined;
}

/** Exactly one of these ends a request. */
export interface RequestEvents {
  answered(answer: WireAnswer): void;
  /** The connection has become a stream, and the caller must no longer close it. */
  upgraded(answer: WireAnswer, stream: ByteStream): void;
  /** `isThere` is true if the connection was accepted and then closed. */
  failed(reason: string, isThere: boolean): void;
}

/** The body of a request that is being sent. */
export interface OutgoingBody {
  /** `sent` is called when the bytes were sent, so that their memory can be reused. */
  write(bytes: Uint8Array, sent?: () => void): void;
  end(): void;
}

/** One connection to another member. The first request opens it. */
export interface WireConnection {
  /** How long the last request waited for name servers and TCP before any of it was sent. */
  readonly connectingMs?: number;
  /**
   * May only be called after the previous request has ended. The body must be ended even if it is
   * empty.
   */
  request(request: WireRequest, events: RequestEvents): OutgoingBody;
  /** The other end has not proven to be the member, so other addresses of its name come first. */
  missed?(): void;
  /** Aborts the current request. Nothing more is reported. */
  close(): void;
}

export interface StreamEvents {
  data(chunk: Buffer): void;
  /** Called once, also after an error. */
  ended(reason: string): void;
}

/** A connection for bytes in both directions, which keeps their order. */
export interface ByteStream {
  /**
   * The number of accepted bytes that the kernel does not have yet. At 0, written memory can be
   * reused.
   */
  readonly queuedBytes: number;
  readonly isClosed: boolean;
  /** Called once. Bytes that arrived earlier are delivered first. */
  listen(events: StreamEvents): void;
  write(bytes: Uint8Array): void;
  /** Writes the parts with one system call, without joining them. */
  writeAll(parts: readonly Uint8Array[]): void;
  /** Closes the stream at once. Nothing more is reported. */
  close(): void;
}
