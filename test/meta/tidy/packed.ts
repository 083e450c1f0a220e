/**
 * Finds lines that are packed against the formatter: the spread of a literal, and the destructuring
 * of one. Both mean the same as their plain forms, but a reader looks for a difference.
 */
import type { SourceFile, Violation } from "./layout.ts";
import { codeOf, lineAt } from "./scan.ts";

/** A match of these two ends with an opening bracket. */
const SPREAD = /\.\.\.\(?[[{]/gu;
const DECLARATION = /\b(?:const|let) \[/gu;
/** A literal that begins with a spread joins lists, whose items have no names yet. */
const ASSIGNED_LITERAL = /(?:: [^;=]*)? =\s+\[(?!\s*\.\.\.)/uy;
/** A literal that is mapped, indexed or compared is only the beginning of an expression. */
const END_OF_EXPRESSION = /(?: as const\)|(?! as const\))(?: as const)?)\s*[,;)\]}]/uy;

export function packedLines(files: readonly SourceFile[]): readonly Violation[] {
  return files.flatMap(({ path, text }) => {
    const code = codeOf(text);
    const found = (pattern: RegExp, isPacked: typeof endsExpression, message: string) =>
      [...code.matchAll(pattern)]
        .filter((match) => isPacked(code, match.index + match[0].length))
        .map(({ index }) => ({ path, line: lineAt(code, index), message }));
    return [
      ...found(SPREAD, endsExpression, "a literal is spread: write its parts in its place"),
      ...found(DECLARATION, getsLiteral, "a literal is destructured: declare each name by itself"),
    ];
  });
}

/** `inside` is the position behind an opening bracket, here and below. */
function endsExpression(code: string, inside: number): boolean {
  END_OF_EXPRESSION.lastIndex = behindBrackets(code, inside);
  return END_OF_EXPRESSION.test(code);
}

function getsLiteral(code: string, inside: number): boolean {
  ASSIGNED_LITERAL.lastIndex = behindBrackets(code, inside);
  return ASSIGNED_LITERAL.test(code) && endsExpression(code, ASSIGNED_LITERAL.lastIndex);
}

function behindBrackets(code: string, inside: number): number {
  let at = inside;
  for (let depth = 1; depth > 0 && at < code.length; at += 1) {
    if ("([{".includes(code.charAt(at))) depth += 1;
    if (")]}".includes(code.charAt(at))) depth -= 1;
  }
  return at;
}
