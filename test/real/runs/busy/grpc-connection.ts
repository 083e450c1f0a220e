/**
 * etcd's `Put` over HTTP/2, with flow control and deadlines. Headers are never decoded: only a
 * call that has succeeded gets a message.
 */
import { REASONS } from "../../../../server/api/etcd/http2/errors.ts";
import { Http2FrameReader } from "../../../../server/api/etcd/http2/frame-reader.ts";
import {
  FLAGS,
  type Frame,
  frame,
  HEAD_BYTES,
  numbersFrame,
  PAYLOAD_BYTES_MAX,
  PREFACE,
  SETTINGS,
  settingsFrame,
  TYPES,
  WINDOW_BYTES,
  WINDOW_BYTES_MAX,
  writeHead,
} from "../../../../server/api/etcd/http2/frames.ts";
import { header } from "../../../../server/api/etcd/http2/header-encoder.ts";
import { METHODS } from "../../support/etcd/messages.ts";
import { Connection, TIMEOUT_MS, type Write } from "./connection.ts";

const HEADERS = Buffer.concat([
  header(":method", "POST"),
  header(":scheme", "http"),
  header(":path", METHODS.Put.grpc),
  header(":authority", "127.0.0.1"),
  header("content-type", "application/grpc"),
  header("te", "trailers"),
  header("grpc-timeout", `${TIMEOUT_MS}m`),
]);
const PREFIX_BYTES = 5;
const KEY_TAG = 0x0a;
const VALUE_TAG = 0x12;
const SETTING_BYTES = 6;
/** So many requests may wait for a window before the client counts as slowed down. */
const BLOCKED_MAX = 32;

interface Body {
  rest: Buffer;
  /** What the server has added to the stream's initial window, minus what was sent. */
  creditBytes: number;
}

export class GrpcConnection extends Connection {
  readonly #frames = new Http2FrameReader();
  readonly #unsent = new Map<number, Body>();
  #nextStream = 1;
  #streamsMax = Number.POSITIVE_INFINITY;
  #windowBytes = WINDOW_BYTES;
  #streamWindowBytes = WINDOW_BYTES;

  constructor(address: string) {
    super(address);
    // The reader is a server's, and expects the preface.
    this.#frames.read(PREFACE, () => true);
    const window = numbersFrame(TYPES.window, 0, WINDOW_BYTES_MAX - WINDOW_BYTES);
    this.send(PREFACE, settingsFrame([]), window);
  }

  override get takesMore(): boolean {
    return (
      super.takesMore && this.#unsent.size < BLOCKED_MAX && this.pending.size < this.#streamsMax
    );
  }

  write(write: Write): void {
    const stream = this.#nextStream;
    this.#nextStream += 2;
    this.pending.set(stream, write);
    this.#unsent.set(stream, { rest: requestOf(write), creditBytes: 0 });
    this.send(frame(TYPES.headers, FLAGS.endHeaders, stream, HEADERS));
    this.#sendBodies();
  }

  protected override cancel(stream: number): void {
    this.send(numbersFrame(TYPES.reset, stream, REASONS.cancel));
    this.end(stream, "unanswered");
  }

  protected receive(bytes: Buffer): void {
    this.#frames.read(bytes, (received) => {
      this.#handle(received);
      return true;
    });
    this.#sendBodies();
  }

  #handle({ type, flags, stream, payload }: Frame): void {
    switch (type) {
      case TYPES.data:
        if (payload.length > 0) this.end(stream, "succeeded");
        break;
      case TYPES.headers:
        if ((flags & FLAGS.endStream) !== 0) this.end(stream, "refused");
        break;
      case TYPES.reset:
        this.end(stream, "refused");
        break;
      case TYPES.settings:
        if (flags !== FLAGS.acknowledged) this.#applySettings(payload);
        break;
      case TYPES.ping:
        this.send(frame(TYPES.ping, FLAGS.acknowledged, 0, payload));
        break;
      case TYPES.window:
        this.#widen(stream, payload.readUInt32BE());
        break;
      case TYPES.goAway:
        this.close();
        break;
      default:
    }
  }

  #applySettings(payload: Buffer): void {
    for (let at = 0; at < payload.length; at += SETTING_BYTES) {
      const name = payload.readUInt16BE(at);
      const value = payload.readUInt32BE(at + 2);
      if (name === SETTINGS.streamsMax) this.#streamsMax = value;
      if (name === SETTINGS.windowBytes) this.#streamWindowBytes = value;
    }
    this.send(frame(TYPES.settings, FLAGS.acknowledged, 0, Buffer.alloc(0)));
  }

  #widen(stream: number, bytes: number): void {
    const body = this.#unsent.get(stream);
    if (stream === 0) this.#windowBytes += bytes;
    else if (body !== undefined) body.creditBytes += bytes;
  }

  #sendBodies(): void {
    for (const [stream, body] of this.#unsent) {
      if (!this.pending.has(stream) || this.#sendBody(stream, body)) this.#unsent.delete(stream);
    }
  }

  /** Returns whether the windows had room for the whole body. */
  #sendBody(stream: number, body: Body): boolean {
    while (body.rest.length > 0) {
      const roomBytes = Math.min(this.#windowBytes, this.#streamWindowBytes + body.creditBytes);
      const length = Math.min(body.rest.length, PAYLOAD_BYTES_MAX, roomBytes);
      if (length <= 0) return false;
      const flags = length === body.rest.length ? FLAGS.endStream : FLAGS.none;
      const head = Buffer.allocUnsafe(HEAD_BYTES);
      writeHead(head, 0, { type: TYPES.data, flags, stream }, length);
      this.send(head, body.rest.subarray(0, length));
      body.rest = body.rest.subarray(length);
      body.creditBytes -= length;
      this.#windowBytes -= length;
    }
    return true;
  }
}

function requestOf({ key, value }: Write): Buffer {
  const request = Buffer.concat([
    Buffer.from([0, 0, 0, 0, 0, KEY_TAG, ...varint(key.length)]),
    Buffer.from(key, "latin1"),
    Buffer.from([VALUE_TAG, ...varint(value.length)]),
    value,
  ]);
  request.writeUInt32BE(request.length - PREFIX_BYTES, 1);
  return request;
}

function varint(value: number): readonly number[] {
  return value < 128 ? [value] : [(value & 127) | 128, ...varint(value >>> 7)];
}
