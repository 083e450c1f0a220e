/**
 * Formats JSON on several lines for people, and restores the original layout. Only the white space
 * between tokens changes, so large numbers keep all their digits.
 */

/** The usual layouts on one line: that of JavaScript and that of Python. */
const LAYOUTS = [
  { item: ",", colon: ":" },
  { item: ", ", colon: ": " },
] as const;
type Layout = (typeof LAYOUTS)[number];

const TOKEN = /"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/gu;
const INDENT = "  ";
/** A larger value is neither laid out nor shown whole, but can be downloaded. */
export const SHOWN_BYTES_MAX = 4 * 1024 * 1024;

export interface Laid {
  /** The text with each element on its own line, if it was on one line. */
  readonly text: string;
  /** Returns the edited text in the original layout. */
  readonly back: (typed: string) => string;
}

/** Text that is large, is not JSON, or has several lines already, stays as it is. */
export function laidOut(text: string, type: string): Laid {
  const isLaidOut = type.startsWith("application/json") && text.length <= SHOWN_BYTES_MAX;
  const layout = isLaidOut ? layoutOf(text) : undefined;
  if (layout === undefined) return { text, back: (typed) => typed };
  const back = (typed: string): string => (isJson(typed) ? onOneLine(typed, layout) : typed);
  return { text: inLines(text), back };
}

function layoutOf(text: string): Layout | undefined {
  return isJson(text) ? LAYOUTS.find((layout) => onOneLine(text, layout) === text) : undefined;
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

function onOneLine(json: string, { item, colon }: Layout): string {
  return tokensOf(json)
    .map((token) => (token === "," ? item : token === ":" ? colon : token))
    .join("");
}

function inLines(json: string): string {
  const tokens = tokensOf(json);
  let depth = 0;
  let lines = "";
  for (const [at, token] of tokens.entries()) {
    const isEmpty = /^[[{]$/u.test(tokens[at - 1] ?? "");
    if (/^[\]}]$/u.test(token)) {
      depth -= 1;
      if (!isEmpty) lines += lineEnd(depth);
    } else if (isEmpty) lines += lineEnd(depth);
    lines += token;
    if (/^[[{]$/u.test(token)) depth += 1;
    else if (token === ",") lines += lineEnd(depth);
    else if (token === ":") lines += " ";
  }
  return lines;
}

function lineEnd(depth: number): string {
  return `\n${INDENT.repeat(depth)}`;
}

function tokensOf(json: string): readonly string[] {
  return json.match(TOKEN) ?? [];
}
