import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { ImageDecoder, imageChunks } from "./image-codec.ts";
import type { ImagePart } from "./image-parts.ts";

const CHUNK_BYTES = 512 * 1024;

function withoutGap({ bytes, gap }: ImagePart): Buffer {
  return Buffer.from(bytes).fill(0, gap?.from ?? 0, gap?.to ?? 0);
}

test("parts come back whole but for their gaps, wherever a chunk ends", () => {
  const bytes = randomBytes(2 * CHUNK_BYTES);
  const small = bytes.subarray(0, 20);
  const gaps = [
    [0, 0],
    [0, 5],
    [0, 20],
    [5, 5],
    [5, 9],
    [5, 20],
    [20, 20],
  ] as const;
  for (let short = 10; short < 70; short += 3) {
    const parts: ImagePart[] = [
      { bytes: bytes.subarray(0, CHUNK_BYTES - short) },
      ...gaps.map(([from, to]) => ({ bytes: small, gap: { from, to } })),
      { bytes: new Uint8Array(0) },
      { bytes, gap: { from: CHUNK_BYTES, to: CHUNK_BYTES + short } },
    ];
    const decoder = new ImageDecoder();
    for (const chunk of imageChunks([
      [3, parts],
      [7, [{ bytes: small }]],
    ]))
      decoder.push(chunk);
    const found = decoder.sections.get(3) ?? [];
    assert.deepEqual(
      found.map((each, at) => withoutGap({ bytes: each, gap: parts[at]?.gap })),
      parts.map(withoutGap),
    );
    assert.deepEqual(decoder.sections.get(7), [small]);
  }
});

test("the bytes in a gap are not written", () => {
  const part = { bytes: Buffer.from("head SECRET tail"), gap: { from: 5, to: 11 } };
  assert.match(Buffer.concat([...imageChunks([[0, [part]]])]).toString(), /head {2}tail$/u);
});
