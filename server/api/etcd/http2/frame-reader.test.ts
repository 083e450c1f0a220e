import assert from "node:assert/strict";
import { test } from "node:test";
import { Http2FrameReader } from "./frame-reader.ts";
import { HEAD_BYTES, PREFACE } from "./frames.ts";

const PAYLOADS = ["first", "", "a longer payload than a head", "", "", "last"];

function frameOf(payload: string): Buffer {
  const head = Buffer.alloc(HEAD_BYTES);
  head.writeUIntBE(payload.length, 0, 3);
  return Buffer.concat([head, Buffer.from(payload)]);
}

test("chunks of any size give the same frames", () => {
  const bytes = Buffer.concat([PREFACE, ...PAYLOADS.map(frameOf)]);
  for (let size = 1; size <= bytes.length; size += 1) {
    const reader = new Http2FrameReader();
    const payloads: string[] = [];
    for (let at = 0; at < bytes.length; at += size) {
      reader.read(bytes.subarray(at, at + size), ({ payload }) => payloads.push(`${payload}`) > 0);
    }
    assert.deepEqual(payloads, PAYLOADS, `chunks of ${size} bytes`);
  }
});

test("only a frame that two chunks share is copied", () => {
  const reader = new Http2FrameReader();
  const bytes = Buffer.concat([PREFACE, frameOf("divided"), frameOf("whole")]);
  const cut = PREFACE.length + 3;
  const chunk = Buffer.from(new Uint8Array(bytes.subarray(cut)).buffer);
  const areViews: boolean[] = [];
  reader.read(bytes.subarray(0, cut), () => assert.fail());
  reader.read(chunk, ({ payload }) => areViews.push(payload.buffer === chunk.buffer) > 0);
  assert.deepEqual(areViews, [false, true]);
});
