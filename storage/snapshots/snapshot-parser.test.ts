import assert from "node:assert/strict";
import { test } from "node:test";
import { CorruptionError } from "../errors.ts";
import { donateSnapshot } from "../testing/donor.ts";
import { SnapshotParser } from "./snapshot-parser.ts";

/** Parses the file in pieces of this length, which all use the same buffer. */
function chunksOf(file: Buffer, pieceBytes: number): Buffer {
  const chunks: Buffer[] = [];
  const parser = new SnapshotParser("snapshot", (chunk) => chunks.push(Buffer.from(chunk)));
  const buffer = Buffer.alloc(pieceBytes);
  for (let at = 0; at < file.length; at += pieceBytes) {
    const length = file.copy(buffer, 0, at, at + pieceBytes);
    parser.feed(buffer.subarray(0, length));
    buffer.fill(0xdb);
  }
  parser.end();
  return Buffer.concat(chunks);
}

test("a snapshot may come in pieces of any length", () => {
  const file = donateSnapshot(40, 3);
  const expected = chunksOf(file, file.length);
  assert.ok(expected.length > 100);
  for (let length = 1; length <= 200; length += 1) {
    assert.deepEqual(chunksOf(file, length), expected, `pieces of ${length} bytes`);
  }
});

test("damage is named by its place in the file, however the pieces are cut", () => {
  const file = donateSnapshot(40, 3);
  const messages = [file.length, 1, 64].map((length) => {
    const flipped = Buffer.from(file);
    flipped[file.length - 30] = 1 + (flipped[file.length - 30] ?? 0);
    try {
      return chunksOf(flipped, length).length;
    } catch (error) {
      assert.ok(error instanceof CorruptionError);
      return error.message;
    }
  });
  assert.match(String(messages[0]), /snapshot/);
  assert.deepEqual(new Set(messages).size, 1, messages.join("; "));
});
