import assert from "node:assert/strict";
import { test } from "node:test";
import { ReadAhead } from "./read-ahead.ts";

/** The file has four bytes, each of which is its own offset. */
function setUp() {
  const pending: (() => void)[] = [];
  const got: (number | undefined)[] = [];
  const reader = new ReadAhead({
    byteLength: 4,
    read: (at, done) =>
      assert.equal(
        pending.push(() => done(undefined, Uint8Array.of(at))),
        1,
      ),
  });
  const read = (at: number): void => reader.read(at, (_error, bytes) => got.push(bytes?.[0]));
  const settle = (): void => {
    while (pending.length > 0) pending.pop()?.();
  };
  return { got, read, settle };
}

test("The next piece is at hand when the receiver asks for it", () => {
  const { got, read, settle } = setUp();
  read(0);
  settle();
  read(1);
  assert.deepEqual(got, [0, 1]);
});

test("A receiver that asks for another offset gets that piece, also during a read", () => {
  const { got, read, settle } = setUp();
  read(1);
  settle();
  read(2);
  read(0);
  settle();
  assert.deepEqual(got, [1, 2, 0]);
});

test("Pieces that are smaller than a read cause no further reads", () => {
  const file = Uint8Array.of(0, 1, 2, 3, 4, 5);
  const reads: number[] = [];
  const reader = new ReadAhead({
    byteLength: file.length,
    read: (at, done) => {
      reads.push(at);
      done(undefined, file.subarray(at, at + 3));
    },
  });
  const got: (number | undefined)[] = [];
  for (const at of file) reader.read(at, (_error, bytes) => got.push(bytes?.[0]));
  assert.deepEqual([got, reads], [[...file], [0, 3]]);
});
