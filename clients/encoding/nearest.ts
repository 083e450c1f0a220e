/** Which known name a person most likely meant: for error messages only. */

/** Spelling mistakes that still point to one name: about one in three letters. */
const DISTANCE_PER_LETTER_MAX = 1 / 3;
/** Fewer letters, apart from the dashes of a flag, are the beginning of too many names. */
const PART_LETTERS_MIN = 3;

/** The known name closest to what was typed; undefined when none is close. */
export function nearest(typed: string, known: readonly string[]): string | undefined {
  let best: string | undefined;
  let bestDistance = Math.max(1, Math.floor(typed.length * DISTANCE_PER_LETTER_MAX)) + 1;
  const mayBePart = typed.replace(/^-+/u, "").length >= PART_LETTERS_MIN;
  for (const name of known) {
    // A name that was cut short or carried on is close, however many letters are missing.
    const isPart = mayBePart && (name.startsWith(typed) || typed.startsWith(name));
    const distance = Math.min(editDistance(typed, name), isPart ? 1 : Infinity);
    if (distance >= bestDistance) continue;
    best = name;
    bestDistance = distance;
  }
  return best;
}

/** Damerau-Levenshtein: how many letters to insert, remove, replace, or swap with the next one. */
function editDistance(from: string, to: string): number {
  let beforePrevious: readonly number[] = [];
  let previous = Array.from({ length: to.length + 1 }, (_, column) => column);
  for (let row = 1; row <= from.length; row += 1) {
    const current = [row];
    for (let column = 1; column <= to.length; column += 1) {
      const isSame = from[row - 1] === to[column - 1];
      const replaced = (previous[column - 1] ?? 0) + (isSame ? 0 : 1);
      const removed = (previous[column] ?? 0) + 1;
      const inserted = (current[column - 1] ?? 0) + 1;
      const isSwap = from[row - 1] === to[column - 2] && from[row - 2] === to[column - 1];
      const swapped = isSwap ? (beforePrevious[column - 2] ?? 0) + 1 : Infinity;
      current.push(Math.min(replaced, removed, inserted, swapped));
    }
    beforePrevious = previous;
    previous = current;
  }
  return previous[to.length] ?? 0;
}
