/** Writes the headers of answers (RFC 7541), without compression and without the dynamic table. */

const LENGTH_MAX = 127;

/** Sets the size of the dynamic table to 0. */
export const NO_TABLE = Buffer.of(0x20);

export function header(name: string, value: string): Buffer {
  return Buffer.concat([Buffer.of(0), textOf(name), textOf(value)]);
}

export function textOf(text: string): Buffer {
  const bytes = Buffer.from(text, "latin1");
  const { length } = bytes;
  if (length < LENGTH_MAX) return Buffer.concat([Buffer.of(length), bytes]);
  const head = [LENGTH_MAX];
  let rest = length - LENGTH_MAX;
  for (; rest >= 128; rest = Math.floor(rest / 128)) head.push((rest % 128) + 128);
  return Buffer.concat([Buffer.from([...head, rest]), bytes]);
}
