/**
 * The checksum of a value in the hash of the state (records/record-codec.ts), computed from the
 * checksums of its pieces. A CRC-32 is a remainder of polynomials, so two of them can be joined
 * without their bytes, as in zlib's `crc32_combine`.
 */
import { isAscii } from "node:buffer";
import { crc32 } from "node:zlib";

export interface Checksum {
  /** The CRC-32 of the bytes as characters in UTF-8, as a signed integer. */
  readonly crc: number;
  /** The factor by which these bytes multiply the CRC-32 of the bytes before them. */
  readonly factor: number;
}

/** The highest bit is the coefficient of x^0. */
const POLYNOMIAL = 0xedb88320 | 0;
const ONE = 1 << 31;
const ONE_BYTE = ONE >>> 8;

export function checksumOfPiece(bytes: Buffer): Checksum {
  const encoded = isAscii(bytes) ? bytes : Buffer.from(bytes.toString("latin1"), "utf8");
  return { crc: crc32(encoded) | 0, factor: factorOf(encoded.length) };
}

export function joinChecksums(parts: readonly { readonly checksum: Checksum }[]): Checksum {
  let crc = 0;
  let factor = ONE;
  for (const { checksum } of parts) {
    crc = multiply(crc, checksum.factor) ^ checksum.crc;
    factor = multiply(factor, checksum.factor);
  }
  return { crc, factor };
}

function factorOf(length: number): number {
  let factor = ONE;
  let square = ONE_BYTE;
  for (let rest = length; rest > 0; rest >>>= 1) {
    if ((rest & 1) === 1) factor = multiply(factor, square);
    square = multiply(square, square);
  }
  return factor;
}

function multiply(a: number, b: number): number {
  let product = 0;
  let shifted = b;
  for (let rest = a; rest !== 0; rest <<= 1) {
    product ^= shifted & (rest >> 31);
    shifted = (shifted >>> 1) ^ (POLYNOMIAL & -(shifted & 1));
  }
  return product;
}
