/**
 * Makes a module of WebAssembly interruptible. Lua's hook only runs between its instructions, but a
 * single one can take hours: sorting long texts, compiling, or filling a table whose keys collide.
 * All such work is done in loops, so each loop counts a global down, and calls the host at zero.
 *
 * The format: https://webassembly.github.io/spec/core/binary. Lua uses no vector instructions.
 */

const HEADER_BYTES = 8;
const GLOBAL_SECTION = 6;
const CODE_SECTION = 10;
const LOOP = 0x03;
const IF = 0x04;
const END = 0x0b;
const BRANCH_TABLE = 0x0e;
const CALL = 0x10;
const CALL_INDIRECT = 0x11;
const GLOBAL_GET = 0x23;
const GLOBAL_SET = 0x24;
const I32_CONST = 0x41;
const F32_CONST = 0x43;
const F64_CONST = 0x44;
const I32_EQZ = 0x45;
const I32_SUB = 0x6b;
const LAST_NUMERIC = 0xc4;
const I32 = 0x7f;
const MUTABLE = 1;
const NO_RESULT = 0x40;

/**
 * `host` is the index of an imported function without parameters. It returns the number of
 * iterations until its next call, or throws. The module must not import globals.
 */
export function metered(module: Uint8Array, host: number): Uint8Array {
  const reader = new Reader(module);
  const parts = [reader.take(HEADER_BYTES)];
  let counting: Uint8Array | undefined;
  while (!reader.isOver) {
    const id = reader.byte();
    let content = reader.take(reader.number());
    if (id === GLOBAL_SECTION) {
      const section = new Reader(content);
      const count = section.number();
      const counter = Uint8Array.of(I32, MUTABLE, I32_CONST, 1, END);
      content = Buffer.concat([numberBytes(count + 1), section.take(content.length), counter]);
      counting = countingCode(count, host);
    } else if (id === CODE_SECTION) {
      if (counting === undefined) throw new Error("the module has no globals");
      content = meteredFunctions(new Reader(content), counting);
    }
    parts.push(Uint8Array.of(id), numberBytes(content.length), content);
  }
  return Buffer.concat(parts);
}

function countingCode(counter: number, host: number): Uint8Array {
  const get = [GLOBAL_GET, ...numberBytes(counter)];
  const set = [GLOBAL_SET, ...numberBytes(counter)];
  const countDown = [...get, I32_CONST, 1, I32_SUB, ...set];
  const refillAtZero = [...get, I32_EQZ, IF, NO_RESULT, CALL, ...numberBytes(host), ...set, END];
  return Uint8Array.from([...countDown, ...refillAtZero]);
}

function meteredFunctions(section: Reader, counting: Uint8Array): Uint8Array {
  const count = section.number();
  const parts = [numberBytes(count)];
  for (let left = count; left > 0; left -= 1) {
    const code = meteredFunction(section.take(section.number()), counting);
    parts.push(numberBytes(code.length), code);
  }
  return Buffer.concat(parts);
}

function meteredFunction(code: Uint8Array, counting: Uint8Array): Uint8Array {
  const reader = new Reader(code);
  // Each group of local variables has a count and a type.
  reader.skipNumbers(2 * reader.number());
  const parts: Uint8Array[] = [];
  let from = 0;
  while (!reader.isOver) {
    const opcode = reader.byte();
    skipOperands(opcode, reader);
    if (opcode !== LOOP) continue;
    parts.push(code.subarray(from, reader.at), counting);
    from = reader.at;
  }
  return Buffer.concat([...parts, code.subarray(from)]);
}

function skipOperands(opcode: number, reader: Reader): void {
  if (opcode > LAST_NUMERIC) throw new Error(`the module has the unknown instruction ${opcode}`);
  if (opcode > F64_CONST) return;
  if (opcode >= F32_CONST) reader.take(opcode === F32_CONST ? 4 : 8);
  else if (opcode === BRANCH_TABLE) reader.skipNumbers(reader.number() + 1);
  else reader.skipNumbers(operandsOf(opcode));
}

function operandsOf(opcode: number): number {
  const isLoadOrStore = opcode >= 0x28 && opcode <= 0x3e;
  if (isLoadOrStore || opcode === CALL_INDIRECT) return 2;
  const isBlockOrBranch = (opcode >= 0x02 && opcode <= IF) || opcode === 0x0c || opcode === 0x0d;
  // From 0x20 on: variables, the size of the memory, and integer constants.
  return isBlockOrBranch || opcode === CALL || opcode >= 0x20 ? 1 : 0;
}

/** Numbers have seven bits in a byte, the lowest first (LEB128). */
function numberBytes(value: number): Uint8Array {
  return value < 0x80
    ? Uint8Array.of(value)
    : Uint8Array.of((value & 0x7f) | 0x80, ...numberBytes(value >>> 7));
}

class Reader {
  readonly #bytes: Uint8Array;
  at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get isOver(): boolean {
    return this.at >= this.#bytes.length;
  }

  byte(): number {
    return this.#bytes[this.at++] ?? 0;
  }

  number(): number {
    const byte = this.byte();
    return byte < 0x80 ? byte : byte - 0x80 + 0x80 * this.number();
  }

  skipNumbers(count: number): void {
    for (let left = count; left > 0; left -= 1) this.number();
  }

  take(length: number): Uint8Array {
    this.at += length;
    return this.#bytes.subarray(this.at - length, this.at);
  }
}
