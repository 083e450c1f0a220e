/**
 * A slot of a page (leaf.ts): the offset of a cell 2 | hint 2. The hint repeats the first bytes of
 * the key after the prefix, so a search seldom has to load a cell.
 */

export const SLOT_BYTES = 4;

export function offsetAt(slots: Buffer, index: number): number {
  return (slots[SLOT_BYTES * index] ?? 0) | ((slots[SLOT_BYTES * index + 1] ?? 0) << 8);
}

export function hintAt(slots: Buffer, index: number): number {
  return (slots[SLOT_BYTES * index + 2] ?? 0) | ((slots[SLOT_BYTES * index + 3] ?? 0) << 8);
}

export function hintOf(bytes: Buffer, from: number, to: number): number {
  if (from >= to) return 0;
  return ((bytes[from] ?? 0) << 8) | (from + 1 < to ? (bytes[from + 1] ?? 0) : 0);
}

export function setSlot(slots: Buffer, index: number, offset: number, hint: number): void {
  const at = SLOT_BYTES * index;
  slots[at] = offset;
  slots[at + 1] = offset >> 8;
  slots[at + 2] = hint;
  slots[at + 3] = hint >> 8;
}
