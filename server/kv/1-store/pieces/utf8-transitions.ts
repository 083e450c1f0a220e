/**
 * Decides whether a value is valid UTF-8 from its pieces, which may begin and end within a
 * character. A validator of UTF-8 has eight states besides `INVALID`. The transitions of a piece
 * say, in four bits for each state before the piece, which state follows it.
 */
import { isUtf8 } from "node:buffer";

export type Transitions = number;

/** The states 1 to 3 expect that many continuation bytes. */
const COMPLETE = 0;
const AFTER_E0 = 4;
const AFTER_ED = 5;
const AFTER_F0 = 6;
const AFTER_F4 = 7;
const INVALID = 8;
const STATE_BITS = 4;
const STATE_MASK = 0xf;
const CHARACTER_BYTES_MAX = 4;

export function isText(transitions: Transitions): boolean {
  return (transitions & STATE_MASK) === COMPLETE;
}

/** Native code checks the whole characters in the middle. */
export function transitionsOf(bytes: Buffer): Transitions {
  const { length } = bytes;
  if (length < 2 * CHARACTER_BYTES_MAX) return fromEach((state) => run(state, bytes, 0, length));
  let first = 0;
  while (first < CHARACTER_BYTES_MAX - 1 && isContinuation(bytes[first])) first += 1;
  let last = length - 1;
  while (last > length - CHARACTER_BYTES_MAX && isContinuation(bytes[last])) last -= 1;
  const end = isUtf8(bytes.subarray(first, last)) ? run(COMPLETE, bytes, last, length) : INVALID;
  return fromEach((state) => (run(state, bytes, 0, first) === COMPLETE ? end : INVALID));
}

export function joinTransitions(
  parts: readonly { readonly transitions: Transitions }[],
): Transitions {
  return fromEach((first) => {
    let state = first;
    for (const { transitions } of parts) {
      state = (transitions >>> (STATE_BITS * state)) & STATE_MASK;
      if (state === INVALID) break;
    }
    return state;
  });
}

function fromEach(next: (state: number) => number): Transitions {
  let transitions = 0;
  for (let state = 0; state < INVALID; state += 1) {
    transitions |= next(state) << (STATE_BITS * state);
  }
  return transitions;
}

function isContinuation(byte = 0): boolean {
  return (byte & 0xc0) === 0x80;
}

function run(first: number, bytes: Buffer, from: number, to: number): number {
  let state = first;
  for (let at = from; at < to; at += 1) state = step(state, bytes[at] ?? 0);
  return state;
}

/** Follows the table of RFC 3629, section 4. */
function step(state: number, byte: number): number {
  if (state === COMPLETE) return stateAfterFirst(byte);
  if (!isContinuation(byte)) return INVALID;
  switch (state) {
    case AFTER_E0:
      return byte >= 0xa0 ? 1 : INVALID;
    case AFTER_ED:
      return byte < 0xa0 ? 1 : INVALID;
    case AFTER_F0:
      return byte >= 0x90 ? 2 : INVALID;
    case AFTER_F4:
      return byte < 0x90 ? 2 : INVALID;
    case INVALID:
      return INVALID;
    default:
      return state - 1;
  }
}

function stateAfterFirst(byte: number): number {
  if (byte < 0x80) return COMPLETE;
  if (byte < 0xc2 || byte > 0xf4) return INVALID;
  if (byte < 0xe0) return 1;
  if (byte === 0xe0) return AFTER_E0;
  if (byte === 0xed) return AFTER_ED;
  if (byte < 0xf0) return 2;
  if (byte === 0xf0) return AFTER_F0;
  return byte === 0xf4 ? AFTER_F4 : 3;
}
