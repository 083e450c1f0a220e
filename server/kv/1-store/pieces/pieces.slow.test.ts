import assert from "node:assert/strict";
import { isUtf8 } from "node:buffer";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { textOf, wholeOf } from "../bytes/byte-range.ts";
import { LARGE_VALUE_BYTES } from "../records/large-value.ts";
import { checksumOf } from "../records/record-codec.ts";
import { PIECE_BYTES, type PieceNode } from "./piece-node.ts";
import { blocksOf, bytesNotIn, changedLeaves, nodesNotIn, spanOf } from "./piece-tree.ts";
import { editedValue, inPieces, keptValueOf, sliceOf } from "./pieced-value.ts";
import { isText, joinTransitions, transitionsOf } from "./utf8-transitions.ts";

/** The bytes at which the rules of UTF-8 change. */
const TRICKY = [
  0x41, 0x7f, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf, 0xc1, 0xc2, 0xdf, 0xe0, 0xe1, 0xed, 0xef, 0xf0,
  0xf1, 0xf4, 0xf5,
];
const CHARACTERS = ["a", "é", "\u0800", "€", "\ud7ff", "\u{10000}", "\u{40000}", "\u{10ffff}"];

test("the pieces of a value say whether it is UTF-8, wherever they are cut", () => {
  const random = new SeededRandom(1);
  let texts = 0;
  for (let round = 0; round < 20_000; round += 1) {
    const characters = Array.from({ length: 1 + random.below(12) }, () => random.below(8));
    const bytes = Buffer.from(characters.map((n) => CHARACTERS[n]).join(""));
    for (let faults = random.below(3); faults > 0; faults -= 1) {
      bytes[random.below(bytes.length)] = TRICKY[random.below(TRICKY.length)] ?? 0;
    }
    const parts = [];
    for (let at = 0, end = 0; at < bytes.length; at = end) {
      end = at + 1 + random.below(16);
      parts.push({ transitions: transitionsOf(bytes.subarray(at, end)) });
    }
    assert.equal(isText(joinTransitions(parts)), isUtf8(bytes), bytes.toString("hex"));
    if (isUtf8(bytes)) texts += 1;
  }
  assert.ok(texts > 5_000 && texts < 15_000, `${texts} values were text`);
});

test("an edited value has the bytes, the checksum and the type of a plain one", () => {
  const random = new SeededRandom(2);
  for (const boundary of [PIECE_BYTES, 3 * PIECE_BYTES, spanOf(1), spanOf(2)]) {
    let plain = Buffer.alloc(boundary - 6, "x");
    let value = inPieces(wholeOf(plain));
    for (let round = boundary === spanOf(2) ? 6 : 100; round > 0; round -= 1) {
      const offset = boundary - 8 + random.below(random.below(8) === 0 ? 2 * PIECE_BYTES : 12);
      const bytes = Buffer.from((CHARACTERS[random.below(8)] ?? "").repeat(1 + random.below(8)));
      const before = { value, plain };
      plain = Buffer.concat([plain], Math.max(plain.length, offset + bytes.length));
      bytes.copy(plain, offset);
      value = editedValue(value, { offset, bytes: wholeOf(bytes) });
      assert.ok(value.bytes.equals(plain));
      assert.equal(checksumOf(value), checksumOf(wholeOf(plain)));
      assert.equal(isText(value.root.transitions), isUtf8(plain));
      const from = offset - random.below(PIECE_BYTES - 8);
      const to = from + random.below(3 * PIECE_BYTES);
      assert.equal(textOf(sliceOf(value, from, to)), plain.toString("latin1", from, to));
      assert.ok(sliceOf(before.value, 0, Infinity).bytes.equals(before.plain), "a version stays");
      assert.ok(bytesNotIn(before.value.root, value.root) < 3 * PIECE_BYTES);
    }
  }
});

test("a search for changed leaves pauses after few comparisons, and seldom without any", () => {
  const equalTree = () => inPieces(wholeOf(Buffer.alloc(256 * PIECE_BYTES, "v"))).root;
  assert.equal([...changedLeaves(equalTree(), equalTree())].length, 64);
  assert.equal([...changedLeaves(equalTree(), undefined)].length, 4);
});

/** Returns the size of all buffers that the trees keep alive. */
function memoryOf(...roots: readonly PieceNode[]): number {
  const pairs = roots.flatMap((root) => [...nodesNotIn(root, undefined)]);
  const buffers = new Set(pairs.map(({ node }) => (node.block ?? node.piece).buffer));
  return [...buffers].reduce((sum, { byteLength }) => sum + byteLength, 0);
}

/** Returns a value that shares the memory of an entry, which has so many other bytes. */
function inEntry(plain: Buffer, otherBytes = 0) {
  const entry = Buffer.concat([Buffer.alloc(otherBytes), plain]);
  return { entry, value: inPieces({ bytes: entry, from: otherBytes, to: entry.length }, entry) };
}

test("a value and its old version keep no more memory alive than is counted", () => {
  const random = new SeededRandom(3);
  let plain = Buffer.alloc(3 * spanOf(1) + 100, "0123456");
  let value = inPieces(wholeOf(plain));
  for (let round = 0; round < 120; round += 1) {
    if (round % 5 === 4) ({ value } = inEntry(plain));
    const before = { root: value.root, plain };
    const blocks = round % 7 === 0 ? [...blocksOf(value.root)] : undefined;
    const offset = random.below(3 * spanOf(1));
    const bytes = Buffer.alloc(1 + random.below(round % 2 === 0 ? 9 : 3 * spanOf(1)), `${round}ab`);
    plain = Buffer.concat([plain], Math.max(plain.length, offset + bytes.length));
    bytes.copy(plain, offset);
    const edit = { offset, bytes: wholeOf(bytes) };
    const countedBefore = bytesNotIn(before.root, undefined);
    value = editedValue(round % 3 === 0 ? keptValueOf(value) : value, edit);
    bytes.fill(0);
    assert.ok(value.bytes.equals(plain));
    assert.equal(memoryOf(value.root), plain.length);
    assert.equal(bytesNotIn(before.root, undefined), countedBefore, "an edit changes no count");
    const counted = plain.length + bytesNotIn(before.root, value.root);
    assert.ok(memoryOf(value.root, before.root) <= counted);
    assert.ok(Buffer.concat(blocks ?? [...blocksOf(before.root)]).equals(before.plain));
  }
});

test("an edit that replaces a whole block frees the entry", () => {
  const plain = Buffer.alloc(3 * spanOf(1));
  const edit = { offset: spanOf(1), bytes: wholeOf(Buffer.alloc(spanOf(1), 1)) };
  assert.equal(memoryOf(editedValue(inEntry(plain).value, edit).root), plain.length);
});

test("a value shares only an entry that has few other bytes", () => {
  const plain = Buffer.alloc(LARGE_VALUE_BYTES + 1);
  const { value } = inEntry(plain, 2_048);
  assert.equal(memoryOf(value.root), plain.length + 2_048);
  assert.ok(memoryOf(value.root) <= bytesNotIn(value.root, undefined));
  assert.equal(memoryOf(inEntry(plain, 2_049).value.root), plain.length);
  const copied = inPieces(wholeOf(plain), Buffer.alloc(plain.length));
  plain.fill(1);
  assert.equal(copied.bytes[0], 0);
});

test("the first edit of a value copies at most 1.5 MiB", () => {
  const isShared = (length: number): boolean => {
    const { entry, value } = inEntry(Buffer.alloc(length));
    entry.fill(1);
    return value.bytes[0] === 1;
  };
  assert.deepEqual([isShared(1536 * 1024), isShared(1536 * 1024 + 1)], [true, false]);
});

test("a reader's block keeps no entry alive", () => {
  const plain = Buffer.alloc(2 * spanOf(1) + 1, "0123456");
  const blocks = [...blocksOf(inEntry(plain).value.root)];
  assert.ok(Buffer.concat(blocks).equals(plain));
  for (const { buffer, length } of blocks) assert.equal(buffer.byteLength, length);
});

test("a piece keeps its first checksum through an edit, so that later damage shows", () => {
  const { entry, value } = inEntry(Buffer.alloc(spanOf(1), "a"));
  checksumOf(value);
  entry.fill("b", 0, 1);
  const edited = editedValue(value, { offset: PIECE_BYTES, bytes: wholeOf(Buffer.from("a")) });
  assert.equal(checksumOf(edited), checksumOf(wholeOf(Buffer.alloc(spanOf(1), "a"))));
  assert.notEqual(checksumOf(edited), checksumOf(wholeOf(edited.bytes)));
});

test("a value that was not edited is read without a copy", () => {
  const { root } = inPieces(wholeOf(Buffer.alloc(2 * spanOf(1) + 1)));
  assert.equal(new Set([...blocksOf(root), ...blocksOf(root)]).size, 3);
});
