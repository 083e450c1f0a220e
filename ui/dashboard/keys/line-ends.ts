/** A text field turns every line end into a line feed, so an edit must restore the ends. */
import { linesCompared } from "./diff.ts";

const LINE_END = /\r\n|\r|\n/gu;

/** Returns the text as a text field has it. */
export function withLineFeeds(text: string): string {
  return text.replaceAll(LINE_END, "\n");
}

/** A changed line keeps its end, and a new line gets the end of its neighbour. */
export function withLineEnds(typed: string, before: string): string {
  if (!before.includes("\r")) return typed;
  const ends = before.match(LINE_END) ?? [];
  const lines = linesCompared(withLineFeeds(before), typed);
  const texts = new Set(lines.flatMap(({ kind, text }) => (kind === "new" ? [text] : [])));
  // A line that is gone and new has moved, or lies between two changes in a very long text.
  const moved = new Map<string, Ends>();
  let replaced = new Ends();
  let end = ends[0] ?? "\n";
  let at = 0;
  const parts: string[] = [];
  for (const { kind, text } of lines) {
    if (kind === "gone") {
      const own = texts.has(text) ? (moved.get(text) ?? new Ends()) : replaced;
      if (own !== replaced) moved.set(text, own);
      own.add(ends[at++]);
      continue;
    }
    if (kind === "same") replaced = new Ends();
    end = (kind === "same" ? ends[at++] : (moved.get(text)?.take() ?? replaced.take())) ?? end;
    parts.push(text, end);
  }
  return parts.slice(0, -1).join("");
}

/** A queue. The last line of a text has no end. */
class Ends {
  readonly #ends: (string | undefined)[] = [];
  #taken = 0;

  add(end: string | undefined): void {
    this.#ends.push(end);
  }

  take(): string | undefined {
    return this.#taken < this.#ends.length ? this.#ends[this.#taken++] : undefined;
  }
}
