/** Messages of the command line and of a node suggest commands, which people paste into a shell. */

/** Quotes a word for a shell. */
export function quoted(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}
