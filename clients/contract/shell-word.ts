/** Nodes, the command line and the dashboard suggest commands, which people paste into a shell. */
import { quoted } from "../encoding/shell-word.ts";

/** Quotes a name, unless every shell takes it as it is. */
export function shellWord(word: string): string {
  return /^[\w./:@%+,-][\w./:@%+=,-]*$/u.test(word) ? word : quoted(word);
}
