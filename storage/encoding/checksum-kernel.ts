/**
 * Loads and calls checksum-kernel.wat, which computes checksums of long inputs with SIMD. The
 * kernel only saves time: each caller gets the same result without it.
 */
import { readFileSync } from "node:fs";
import { crc32 } from "node:zlib";
import { assert } from "../../raft/index.ts";
import { getUint32, putUint32 } from "./bytes.ts";

/** The build defines this. Sources that run unbundled have no kernel. */
declare const CHECKSUM_KERNEL_BASE64: string | undefined;

/** Node.js has no types for it, and lacks it with `--jitless`. */
declare const WebAssembly:
  | undefined
  | {
      readonly Module: new (code: Uint8Array) => object;
      readonly Instance: new (module: object) => { readonly exports: KernelExports };
    };

interface KernelExports {
  readonly memory: { readonly buffer: ArrayBuffer };
  crcByFolding(at: number, end: number, sum: number): number;
  toSectors(at: number, end: number, to: number): number;
  fromSectors(at: number, end: number, to: number): number;
  toUtf8(at: number, end: number, to: number): number;
}

/** Shorter inputs gain little. They include all that an idle node writes. */
export const KERNEL_BYTES_MIN = 4096;
/** Compiling takes time and memory, which a few long inputs would not repay. */
export const BYTES_BEFORE_KERNEL = 4 * 1024 * 1024;

/** checksum-kernel.wat describes the memory. */
const TABLE_BYTES = 1024;
const SHUFFLES_AT = 16_384;
const SECTOR_HEADER_AT = 20_800;
const SECTOR_HEADER_BYTES = 32;
const INPUT_AT = 24_576;
const OUTPUT_AT = 98_304;
export const KERNEL_INPUT_BYTES = 64 * 1024;
/** The payloads of 128 sectors. */
const PAYLOADS_BYTES = 128 * 480;

export class ChecksumKernel {
  readonly #exports: KernelExports;
  readonly #memory: Uint8Array;

  constructor(exports: KernelExports) {
    this.#exports = exports;
    this.#memory = new Uint8Array(exports.memory.buffer);
    putCrcTables(this.#memory);
    putShuffles(this.#memory);
  }

  /** Returns the same as zlib's `crc32`. */
  crc32(bytes: Uint8Array, seed: number): number {
    let sum = ~seed;
    for (let from = 0; from < bytes.length; from += KERNEL_INPUT_BYTES) {
      sum = this.#exports.crcByFolding(INPUT_AT, this.#copySlice(bytes, from), sum);
    }
    return ~sum >>> 0;
  }

  /**
   * Fills `target` with sectors (../log/sector.ts), whose first one has this header. The payloads
   * may be the end of `target`.
   */
  toSectors(header: Uint8Array, payloads: Uint8Array, target: Uint8Array): void {
    this.#memory.set(header, SECTOR_HEADER_AT);
    for (let from = 0, to = 0; from < payloads.length; from += PAYLOADS_BYTES) {
      const end = this.#copySlice(payloads.subarray(from, from + PAYLOADS_BYTES), 0);
      const outputEnd = this.#exports.toSectors(INPUT_AT, end, OUTPUT_AT);
      target.set(this.#memory.subarray(OUTPUT_AT, outputEnd), to);
      to += outputEnd - OUTPUT_AT;
    }
  }

  /**
   * Fills `target` with the payloads of sectors. Returns false unless all are intact, and have the
   * header of the first one with ascending indexes.
   */
  fromSectors(sectors: Uint8Array, target: Uint8Array): boolean {
    this.#memory.set(sectors.subarray(0, SECTOR_HEADER_BYTES), SECTOR_HEADER_AT);
    for (let from = 0, to = 0; from < sectors.length; from += KERNEL_INPUT_BYTES) {
      const end = this.#exports.fromSectors(INPUT_AT, this.#copySlice(sectors, from), OUTPUT_AT);
      if (end === 0) return false;
      target.set(this.#memory.subarray(OUTPUT_AT, end), to);
      to += end - OUTPUT_AT;
    }
    return true;
  }

  /** The result is valid until the next conversion. */
  toUtf8(latin1: Uint8Array): Uint8Array {
    assert(latin1.length <= KERNEL_INPUT_BYTES, "the text fits the kernel's memory");
    const end = this.#exports.toUtf8(INPUT_AT, this.#copySlice(latin1, 0), OUTPUT_AT);
    return this.#memory.subarray(OUTPUT_AT, end);
  }

  /** Copies as many bytes as fit to the input, and returns their end there. */
  #copySlice(bytes: Uint8Array, from: number): number {
    const fits = bytes.length <= KERNEL_INPUT_BYTES;
    const slice = fits ? bytes : bytes.subarray(from, from + KERNEL_INPUT_BYTES);
    this.#memory.set(slice, INPUT_AT);
    return INPUT_AT + slice.length;
  }
}

function putCrcTables(memory: Uint8Array): void {
  for (let byte = 0; byte < 256; byte += 1) {
    putUint32(memory, 4 * byte, ~crc32(Uint8Array.of(byte), 0xffffffff) >>> 0);
  }
  for (let at = TABLE_BYTES; at < SHUFFLES_AT; at += 4) {
    const sum = getUint32(memory, at - TABLE_BYTES);
    putUint32(memory, at, (getUint32(memory, 4 * (sum & 0xff)) ^ (sum >>> 8)) >>> 0);
  }
}

/** Each bit of a mask says whether a character has a second byte. */
function putShuffles(memory: Uint8Array): void {
  for (let mask = 0; mask < 256; mask += 1) {
    let at = SHUFFLES_AT + 16 * mask;
    for (let lane = 0; lane < 8; lane += 1) {
      memory[at] = 2 * lane;
      memory[at + 1] = 2 * lane + 1;
      at += 1 + ((mask >>> lane) & 1);
    }
  }
}

let kernel: ChecksumKernel | undefined;
let bytesUntilLoad = BYTES_BEFORE_KERNEL;

/** Returns the kernel if it can run here, and pays off for an input of this length. */
export function kernelFor(byteCount: number): ChecksumKernel | undefined {
  if (byteCount < KERNEL_BYTES_MIN) return undefined;
  if (bytesUntilLoad > 0) {
    bytesUntilLoad -= byteCount;
    if (bytesUntilLoad <= 0) kernel = loadKernel();
  }
  return kernel;
}

function loadKernel(): ChecksumKernel | undefined {
  const base64 = typeof CHECKSUM_KERNEL_BASE64 === "string" ? CHECKSUM_KERNEL_BASE64 : undefined;
  if (base64 === undefined || typeof WebAssembly === "undefined") return undefined;
  if (!hasUnlimitedAddressSpace()) return undefined;
  const code = Buffer.from(base64, "base64");
  let exports: KernelExports;
  try {
    exports = new WebAssembly.Instance(new WebAssembly.Module(code)).exports;
  } catch {
    // The processor lacks SIMD, or the runtime refuses the code or its memory.
    return undefined;
  }
  return new ChecksumKernel(exports);
}

/**
 * V8 reserves up to 10 GiB of addresses for even the smallest memory. Under `ulimit -v`, that may
 * succeed, and leave too few for Lua or the heap later.
 */
function hasUnlimitedAddressSpace(): boolean {
  if (process.platform === "darwin" || process.platform === "win32") return true;
  try {
    return /^Max address space\s+unlimited/mu.test(readFileSync("/proc/self/limits", "utf8"));
  } catch {
    // A system that does not report a limit may still have one.
    return false;
  }
}
