/** Recognises a typing error in the name of a command or an option. */

export function isMisspelled(typed: string, meant: string): boolean {
  return isSlip(typed.toLowerCase(), meant.toLowerCase());
}

/**
 * Whether the names differ by one letter or by two swapped ones, or one is the beginning of the
 * other.
 */
function isSlip(typed: string, meant: string): boolean {
  if (typed.length > 2 && (meant.startsWith(typed) || typed.startsWith(meant))) return true;
  const shorter = Math.min(typed.length, meant.length);
  let start = 0;
  while (start < shorter && typed[start] === meant[start]) start += 1;
  let end = 0;
  while (end < shorter - start && typed.at(-1 - end) === meant.at(-1 - end)) end += 1;
  const [one = "", other = ""] = [typed, meant].map((each) => each.slice(start, each.length - end));
  const isSwapped = one.length === 2 && other === `${one[1]}${one[0]}`;
  return isSwapped || (one.length <= 1 && other.length <= 1);
}
