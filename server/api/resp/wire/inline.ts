/**
 * Parses commands in one line, with quotes as in `redis-cli`. Returns undefined if a quote is not
 * closed.
 */
import type { ByteString } from "../../../kv/index.ts";

const ESCAPES: Readonly<Record<string, string>> = { n: "\n", r: "\r", t: "\t", b: "\b", a: "\x07" };

export function splitInline(line: ByteString): ByteString[] | undefined {
  const words: ByteString[] = [];
  let at = 0;
  for (;;) {
    while (isSpace(line[at])) at += 1;
    if (at >= line.length) return words;
    let word = "";
    while (at < line.length && !isSpace(line[at])) {
      const quote = line[at];
      if (quote !== '"' && quote !== "'") {
        word += quote;
        at += 1;
        continue;
      }
      const end = closingQuote(line, at);
      // A closing quote must be followed by a space or the end.
      if (end === undefined || (end + 1 < line.length && !isSpace(line[end + 1]))) return undefined;
      word += unescaped(line.slice(at + 1, end), quote);
      at = end + 1;
    }
    words.push(word);
  }
}

function isSpace(character: string | undefined): boolean {
  return character !== undefined && " \t\n\v\f\r\0".includes(character);
}

function closingQuote(line: ByteString, from: number): number | undefined {
  const quote = line[from];
  for (let at = from + 1; at < line.length; at += 1) {
    if (line[at] === "\\") at += 1;
    else if (line[at] === quote) return at;
  }
  return undefined;
}

function unescaped(text: ByteString, quote: string): ByteString {
  if (quote === "'") return text.replaceAll("\\'", "'");
  return text.replaceAll(/\\(x[\da-fA-F]{2}|.)/gsu, (_whole, code: string) =>
    code.length === 3
      ? String.fromCharCode(Number.parseInt(code.slice(1), 16))
      : (ESCAPES[code] ?? code),
  );
}
