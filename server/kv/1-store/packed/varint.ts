/** Safe integers from 0 on, with seven bits in each byte and the lowest bits first (LEB128). */

const MORE = 0x80;

export function varintBytes(value: number): number {
  let count = 1;
  for (let limit = MORE; value >= limit; limit *= MORE) count += 1;
  return count;
}

export function varintAt(bytes: Buffer, at: number): number {
  let value = 0;
  for (let next = varintEnd(bytes, at) - 1; next >= at; next -= 1) {
    value = value * MORE + ((bytes[next] ?? 0) & ~MORE);
  }
  return value;
}

export function varintEnd(bytes: Buffer, at: number): number {
  let last = at;
  while ((bytes[last] ?? 0) >= MORE) last += 1;
  return last + 1;
}

/** Returns the offset after the number. */
export function writeVarint(bytes: Buffer, at: number, value: number): number {
  let next = at;
  let rest = value;
  for (; rest >= MORE; rest = Math.floor(rest / MORE)) bytes[next++] = rest | MORE;
  bytes[next] = rest;
  return next + 1;
}
