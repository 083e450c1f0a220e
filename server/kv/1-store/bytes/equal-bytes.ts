/** Returns the length of the common prefix of `a` from `atA` and `b` from `atB`, up to `most`. */
export function equalBytes(a: Buffer, atA: number, b: Buffer, atB: number, most: number): number {
  const end = atA + most;
  let i = atA;
  let j = atB;
  // Unrolled: V8 checks both buffers once in each iteration, which costs more than a comparison.
  for (; i + 4 <= end; i += 4, j += 4) {
    if (a[i] !== b[j]) return i - atA;
    if (a[i + 1] !== b[j + 1]) return i + 1 - atA;
    if (a[i + 2] !== b[j + 2]) return i + 2 - atA;
    if (a[i + 3] !== b[j + 3]) return i + 3 - atA;
  }
  for (; i < end && a[i] === b[j]; j += 1) i += 1;
  return i - atA;
}
