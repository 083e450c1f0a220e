/** The frames of HTTP/2 (RFC 9113, sections 4 and 6). */
import { ConnectionError, REASONS } from "./errors.ts";

/** The length in three bytes, the type, the flags, and the stream in four. */
export const HEAD_BYTES = 9;
/** The size that every side accepts; this one asks for no more. */
export const PAYLOAD_BYTES_MAX = 16_384;
export const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
/** What the windows of both sides begin with. */
export const WINDOW_BYTES = 65_535;
export const WINDOW_BYTES_MAX = 2 ** 31 - 1;

export const TYPES = {
  data: 0,
  headers: 1,
  priority: 2,
  reset: 3,
  settings: 4,
  push: 5,
  ping: 6,
  goAway: 7,
  window: 8,
  continuation: 9,
} as const;

export const FLAGS = {
  none: 0,
  /** Also the answer to settings and pings. */
  endStream: 1,
  acknowledged: 1,
  endHeaders: 4,
  padded: 8,
  priority: 32,
} as const;

export const SETTINGS = {
  tableBytes: 1,
  push: 2,
  streamsMax: 3,
  windowBytes: 4,
  payloadBytes: 5,
  headerListBytes: 6,
} as const;

export interface Frame {
  readonly type: number;
  readonly flags: number;
  readonly stream: number;
  readonly payload: Buffer;
}

export function writeHead(
  target: Buffer,
  at: number,
  { type, flags, stream }: Omit<Frame, "payload">,
  length: number,
): void {
  target[at] = length >>> 16;
  target[at + 1] = length >>> 8;
  target[at + 2] = length;
  target[at + 3] = type;
  target[at + 4] = flags;
  target.writeUInt32BE(stream, at + 5);
}

export function frame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const written = Buffer.allocUnsafe(HEAD_BYTES + payload.length);
  writeHead(written, 0, { type, flags, stream }, payload.length);
  written.set(payload, HEAD_BYTES);
  return written;
}

/** For frames whose payload is a few numbers of four bytes. */
export function numbersFrame(type: number, stream: number, ...numbers: readonly number[]): Buffer {
  const payload = Buffer.alloc(4 * numbers.length);
  for (const [at, number] of numbers.entries()) payload.writeUInt32BE(number, 4 * at);
  return frame(type, FLAGS.none, stream, payload);
}

export function settingsFrame(settings: readonly (readonly [number, number])[]): Buffer {
  const payload = Buffer.alloc(6 * settings.length);
  for (const [at, [name, value]] of settings.entries()) {
    payload.writeUInt16BE(name, 6 * at);
    payload.writeUInt32BE(value, 6 * at + 2);
  }
  return frame(TYPES.settings, FLAGS.none, 0, payload);
}

/** The frame GOAWAY: no stream after `lastStream` is served. */
export function farewell(lastStream: number, reason: number, message: string): Buffer {
  const numbers = Buffer.alloc(8);
  numbers.writeUInt32BE(lastStream, 0);
  numbers.writeUInt32BE(reason, 4);
  return frame(TYPES.goAway, FLAGS.none, 0, Buffer.concat([numbers, Buffer.from(message)]));
}

export function withoutPadding(flags: number, payload: Buffer): Buffer {
  if ((flags & FLAGS.padded) === 0) return payload;
  const padding = payload[0] ?? 0;
  if (padding >= payload.length) throw new ConnectionError(REASONS.protocol, "too much padding");
  return payload.subarray(1, payload.length - padding);
}
