import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "node:zlib";
import { SeededRandom } from "../../raft/index.ts";
import {
  BYTES_BEFORE_KERNEL,
  type ChecksumKernel,
  KERNEL_INPUT_BYTES,
  kernelFor,
} from "./checksum-kernel.ts";

const SEED = Number(process.env["RAFT_SEED"] ?? 1);
const ALIGNMENTS = 16;

function loadedKernel(): ChecksumKernel {
  const kernel = kernelFor(BYTES_BEFORE_KERNEL);
  assert.ok(kernel, "the kernel needs test/run.mjs, SIMD and an unlimited address space");
  return kernel;
}

function numbers(first: number, last: number): readonly number[] {
  return Array.from({ length: last - first + 1 }, (_, at) => first + at);
}

/** The lengths come in random order, so that each input meets the leftovers of a different one. */
function* inputs(lengths: readonly number[]): Generator<readonly [Buffer, string]> {
  const random = new SeededRandom(SEED);
  const pool = Buffer.alloc(4 * KERNEL_INPUT_BYTES);
  for (let at = 0; at < pool.length; at += 1) pool[at] = random.below(256);
  const original = Buffer.from(pool);
  for (let alignment = 0; alignment < ALIGNMENTS; alignment += 1) {
    for (const left = [...lengths]; left.length > 0; ) {
      const [length = 0] = left.splice(random.below(left.length), 1);
      const from = alignment + ALIGNMENTS * random.below(1024);
      yield [pool.subarray(from, from + length), `RAFT_SEED=${SEED}: ${length} bytes at ${from}`];
    }
  }
  assert.ok(pool.equals(original), "the inputs are unchanged");
}

test("the kernel's CRC equals zlib's at all lengths and alignments", () => {
  const kernel = loadedKernel();
  const acrossSlices = numbers(KERNEL_INPUT_BYTES - 20, KERNEL_INPUT_BYTES + 340);
  let previous = 0;
  for (const [bytes, label] of inputs([
    ...numbers(0, 2100),
    ...acrossSlices,
    3 * KERNEL_INPUT_BYTES,
  ])) {
    const expected = crc32(bytes, previous);
    assert.equal(kernel.crc32(bytes, previous), expected, label);
    previous = expected;
  }
});

test("the kernel's UTF-8 equals V8's at all lengths and alignments, also after its CRC", () => {
  const kernel = loadedKernel();
  const compare = (bytes: Buffer, label: string): void => {
    const expected = Buffer.from(bytes.toString("latin1"));
    const converted = kernel.toUtf8(bytes);
    assert.equal(kernel.crc32(converted, 0), crc32(expected), label);
    assert.ok(expected.equals(converted), label);
  };
  const longest = numbers(KERNEL_INPUT_BYTES - 16, KERNEL_INPUT_BYTES);
  for (const [bytes, label] of inputs([...numbers(0, 600), ...longest])) compare(bytes, label);
  for (const byte of [0, 0x7f, 0x80, 0xff]) {
    compare(Buffer.alloc(KERNEL_INPUT_BYTES, byte), `only the byte ${byte}`);
  }
});

test("the kernel makes sectors in place with zlib's CRC, and changes nothing around them", () => {
  const kernel = loadedKernel();
  const counts = [...numbers(1, 9), 127, 128, 129, 256, 257];
  for (const [bytes, label] of inputs(counts.map((count) => 512 * count + ALIGNMENTS))) {
    const count = (bytes.length - ALIGNMENTS) / 512;
    const from = bytes.byteOffset % ALIGNMENTS;
    const payloadsAt = from + 32 * count;
    const to = from + 512 * count;
    const header = Buffer.from(bytes.subarray(0, 32)).fill(0, 24, 28);
    const expected = Buffer.from(bytes);
    for (let index = 0; index < count; index += 1) {
      const sector = expected.subarray(from + 512 * index).subarray(0, 512);
      sector.set(header);
      sector.writeUInt32LE(index, 24);
      bytes.copy(sector, 32, payloadsAt + 480 * index);
      sector.writeUInt32LE(crc32(sector.subarray(4)), 0);
    }
    const made = Buffer.from(bytes);
    kernel.toSectors(header, made.subarray(payloadsAt, to), made.subarray(from, to));
    assert.ok(made.equals(expected), label);
    assert.equal(kernel.crc32(made, 0), crc32(made), label);
  }
});

test("The kernel gathers sectors, and refuses any changed byte or a sector out of place", () => {
  const kernel = loadedKernel();
  const gathers = (sectors: Buffer): boolean =>
    kernel.fromSectors(sectors, Buffer.alloc(sectors.length));
  const sectorsOf = (payloads: Buffer): Buffer => {
    const sectors = Buffer.alloc((payloads.length / 480) * 512);
    kernel.toSectors(Buffer.alloc(32, 9).fill(0, 24, 28), payloads, sectors);
    return sectors;
  };
  for (const [payloads, label] of inputs([1, 2, 128, 129, 257].map((count) => 480 * count))) {
    const sectors = sectorsOf(payloads);
    const gathered = Buffer.alloc(payloads.length);
    assert.ok(kernel.fromSectors(sectors, gathered) && gathered.equals(payloads), label);
    assert.ok(sectors.equals(sectorsOf(payloads)), `the input is unchanged: ${label}`);
  }
  const sectors = sectorsOf(Buffer.alloc(130 * 480, "payload"));
  // The last of these sectors is in the second slice of the input.
  for (const sectorAt of [0, 512, 129 * 512]) {
    for (const offset of numbers(0, 511)) {
      const changed = Buffer.from(sectors);
      const sector = changed.subarray(sectorAt, sectorAt + 512);
      sector.writeUInt8(sector.readUInt8(offset) ^ 1, offset);
      assert.equal(gathers(changed), false, `byte ${offset} of the sector at ${sectorAt}`);
      sector.writeUInt32LE(crc32(sector.subarray(4)), 0);
      const isHeader = offset >= 4 && offset < 32;
      assert.equal(gathers(changed), !isHeader, `byte ${offset} with a fitting checksum`);
    }
  }
});
