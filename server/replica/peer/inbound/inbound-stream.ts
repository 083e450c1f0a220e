/**
 * A connection that another member opened. The member sends messages on it; this node answers
 * keep-alives and nothing else. The first frame that breaks the protocol, or names another sender
 * than the handshake did, ends the connection and has no effect.
 */
import { isReachableTerm, type MonotonicMs } from "../../../../raft/index.ts";
import { FRAME_FORMAT_VERSION, FRAME_KINDS, FRAMES } from "../encoding/frame.ts";
import { FrameReader } from "../encoding/frame-reader.ts";
import { decodeFrame } from "../encoding/peer-codec.ts";
import { PeerProtocolError } from "../errors.ts";
import { keepAliveRecord } from "../outbound/stream-carrier.ts";
import type { PeerMessage } from "../peer-message.ts";
import type { ChannelName, Handshake } from "../security/handshake.ts";
import { RecordOpener, RecordSealer } from "../security/seal.ts";
import type { ByteStream } from "../wire.ts";
import type { AcceptedStream } from "./peer-door.ts";

/** The dialling side sends a keep-alive at least every fourth tick (stream-carrier.ts). */
const SILENT_TICKS_MAX = 10;
/**
 * A keep-alive may wait behind a large frame. So many bytes get an answer unasked, or the sender
 * would give the connection up, with the results that wait for it.
 */
const UNANSWERED_BYTES_MAX = 256 * 1024;
/** A fast stream would get hundreds of those answers a second, each of which wakes the sender. */
const UNASKED_ANSWER_MS_MIN = 20;

export interface InboundStreamEvents {
  /** Returns this node's current term. */
  term(): number;
  now(): MonotonicMs;
  message(message: PeerMessage): void;
  /** Called for each aside, whose bytes are only valid during the call. */
  aside(body: Buffer): void;
  /** Called when bytes have arrived, so that the peer is alive. */
  heard(): void;
  protocolError(stream: InboundStream, error: PeerProtocolError): void;
  closed(stream: InboundStream): void;
}

export class InboundStream {
  readonly handshake: Handshake;
  readonly channel: ChannelName;
  readonly #stream: ByteStream;
  readonly #events: InboundStreamEvents;
  readonly #opener: RecordOpener;
  readonly #records: FrameReader;
  readonly #frames = new FrameReader(FRAMES);
  readonly #sealer: RecordSealer;
  #silentTicks = 0;
  #unansweredBytes = 0;
  #answerDueMs = Number.NEGATIVE_INFINITY;

  constructor(accepted: AcceptedStream, stream: ByteStream, events: InboundStreamEvents) {
    this.handshake = accepted.handshake;
    this.channel = accepted.channel;
    this.#stream = stream;
    this.#events = events;
    this.#opener = new RecordOpener(accepted.keys.fromCaller);
    this.#records = new FrameReader(this.#opener);
    this.#sealer = new RecordSealer(accepted.keys.fromCallee);
  }

  start(): void {
    this.#stream.listen({
      data: (chunk) => this.#receive(chunk),
      ended: () => this.#events.closed(this),
    });
  }

  /** Does work for the next records while nobody waits for it. */
  prepare(): void {
    this.#opener.prepare();
  }

  /** Called once a second. Ticks are counted, not timed, so a stall of this process is one tick. */
  tick(): void {
    this.#silentTicks += 1;
    if (this.#silentTicks > SILENT_TICKS_MAX) this.close();
  }

  close(): void {
    if (this.#stream.isClosed) return;
    this.#stream.close();
    this.#events.closed(this);
  }

  #receive(chunk: Buffer): void {
    this.#silentTicks = 0;
    this.#events.heard();
    this.#unansweredBytes += chunk.length;
    if (this.#unansweredBytes >= UNANSWERED_BYTES_MAX) this.#answerUnasked();
    this.#records.push(chunk);
    // Messages are handled outside of `try`, so that a broken invariant is not caught.
    for (;;) {
      const message = this.#next();
      if (message === undefined) return;
      if (message.kind === "aside") this.#events.aside(message.body);
      else this.#events.message(message);
      if (this.#stream.isClosed) return;
    }
  }

  #next(): PeerMessage | Aside | undefined {
    try {
      for (;;) {
        const frame = this.#nextFrame();
        if (frame === undefined) return undefined;
        if (this.channel === "asides" && frame[1] === FRAME_KINDS.aside) return asideOf(frame);
        const message = decodeFrame(frame);
        if (message === undefined) {
          this.#answerKeepAlive();
          continue;
        }
        if (this.channel === "asides") throw new PeerProtocolError("not an aside");
        checkMessage(message, this.handshake, this.#events.term());
        return message;
      }
    } catch (error) {
      if (!(error instanceof PeerProtocolError)) throw error;
      this.close();
      this.#events.protocolError(this, error);
      return undefined;
    }
  }

  #nextFrame(): Buffer | undefined {
    for (;;) {
      const frame = this.#frames.next();
      if (frame !== undefined) return frame;
      const contents = this.#records.next();
      if (contents === undefined) return undefined;
      this.#frames.push(contents);
    }
  }

  #answerUnasked(): void {
    const nowMs = this.#events.now();
    if (nowMs < this.#answerDueMs) return;
    this.#answerDueMs = nowMs + UNASKED_ANSWER_MS_MIN;
    this.#answerKeepAlive();
  }

  #answerKeepAlive(): void {
    this.#unansweredBytes = 0;
    const record = keepAliveRecord();
    this.#sealer.seal(record);
    this.#stream.write(record);
  }
}

interface Aside {
  readonly kind: "aside";
  readonly body: Buffer;
}

function asideOf(frame: Buffer): Aside {
  if (frame[0] !== FRAME_FORMAT_VERSION) throw new PeerProtocolError("an unknown frame version");
  return { kind: "aside", body: frame.subarray(2) };
}

/**
 * Throws unless the message has the sender and the receiver of the handshake, and a term that a
 * cluster can reach: a node adopts any later term than `ownTerm`.
 */
export function checkMessage(message: PeerMessage, handshake: Handshake, ownTerm: number): void {
  const { from, to } = message.kind === "raft" ? message.envelope : message;
  if (from !== handshake.from || to !== handshake.to) {
    throw new PeerProtocolError("a message speaks for somebody else");
  }
  if (message.kind !== "raft") return;
  if (!isReachableTerm(message.envelope.term, ownTerm)) {
    throw new PeerProtocolError("a term that no cluster reaches");
  }
  if (message.envelope.message.kind === "install-snapshot") {
    throw new PeerProtocolError("a snapshot is announced without its bytes");
  }
}
