import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { ByteWriter } from "../../../../storage/index.ts";
import { FRAME_BYTES_MAX, LONG_FRAME_BYTES_MAX } from "../../../platform/limits.ts";
import { PeerProtocolError } from "../errors.ts";
import { beginFrame, endFrame, FRAME_KINDS, FRAMES } from "./frame.ts";
import { FrameReader } from "./frame-reader.ts";

/** Returns consecutive frames with payloads of these lengths. */
function frames(payloadLengths: readonly number[]): Buffer {
  const writer = new ByteWriter();
  for (const [at, length] of payloadLengths.entries()) {
    const start = beginFrame(writer, FRAME_KINDS.forward);
    writer.bytes(Buffer.alloc(length, at + 1));
    endFrame(writer, start);
  }
  return Buffer.from(writer.take());
}

/** Returns the lengths of the payloads, read from `bytes` in chunks of the given sizes. */
function readLengths(bytes: Buffer, nextChunkBytes: () => number): number[] {
  const reader = new FrameReader(FRAMES);
  const lengths: number[] = [];
  for (let at = 0; at < bytes.length; ) {
    const chunkBytes = Math.max(1, nextChunkBytes());
    reader.push(Buffer.from(bytes.subarray(at, at + chunkBytes)));
    at += chunkBytes;
    for (let frame = reader.next(); frame !== undefined; frame = reader.next()) {
      lengths.push(frame.length - 6);
    }
  }
  assert.equal(reader.isAtBoundary, true);
  return lengths;
}

test("frames come out whole however the stream is cut", () => {
  const lengths = [0, 1, 3, 900, 0, 70_000, 5];
  const bytes = frames(lengths);
  for (const chunkBytes of [3, 4, 5, 6, 7, 64, 1_000, 65_536, bytes.length]) {
    const cut = readLengths(bytes, () => chunkBytes);
    assert.deepEqual(cut, lengths, `chunks of ${chunkBytes}`);
  }
  const byteByByte = readLengths(frames([0, 1, 300]), () => 1);
  assert.deepEqual(byteByByte, [0, 1, 300]);
  const seed = 7;
  const random = new SeededRandom(seed);
  for (let run = 0; run < 50; run += 1) {
    const cut = readLengths(bytes, () => random.below(5_000));
    assert.deepEqual(cut, lengths, `seed ${seed}, run ${run}`);
  }
});

test("a frame inside one chunk is not copied", () => {
  const bytes = frames([10, 20]);
  const reader = new FrameReader(FRAMES);
  reader.push(bytes);
  assert.equal(reader.next()?.buffer, bytes.buffer);
});

test("a length beyond the limit is refused at once, and nothing is allocated for it", () => {
  const bytes = Buffer.alloc(8);
  bytes.writeUInt32LE(LONG_FRAME_BYTES_MAX, 0);
  const reader = new FrameReader(FRAMES);
  reader.push(bytes);
  assert.throws(() => reader.next(), PeerProtocolError);
  const short = Buffer.alloc(8);
  short.writeUInt32LE(1, 0);
  const other = new FrameReader(FRAMES);
  other.push(short);
  assert.throws(() => other.next(), PeerProtocolError);
});

test("a frame in many chunks takes new memory only once", (context) => {
  const bytes = frames([1_000_000]);
  const allocations = context.mock.method(Buffer, "allocUnsafeSlow");
  const reader = new FrameReader(FRAMES);
  let frame: Buffer | undefined;
  for (let at = 0; at < bytes.length; at += 65_536) {
    reader.push(bytes.subarray(at, at + 65_536));
    frame = reader.next();
  }
  assert.equal(frame?.length, 1_000_006);
  assert.deepEqual(
    allocations.mock.calls.map((call) => call.arguments),
    [[bytes.length]],
  );
});

test("a claimed length costs no more memory than what has arrived", () => {
  const bytes = Buffer.alloc(9);
  bytes.writeUInt32LE(FRAME_BYTES_MAX - 4, 0);
  const before = process.memoryUsage().arrayBuffers;
  const readers = Array.from({ length: 50 }, () => {
    const reader = new FrameReader(FRAMES);
    reader.push(Buffer.from(bytes));
    assert.equal(reader.next(), undefined);
    return reader;
  });
  const grownBytes = process.memoryUsage().arrayBuffers - before;
  assert.ok(grownBytes < 1_000_000, `${readers.length} readers hold ${grownBytes} bytes`);
});

test("raw bytes can follow the last frame", () => {
  const reader = new FrameReader(FRAMES);
  reader.push(Buffer.concat([frames([4]), Buffer.from("raw")]));
  assert.ok(reader.next() !== undefined);
  assert.equal(reader.rest().toString(), "raw");
  assert.equal(reader.isAtBoundary, true);
});
