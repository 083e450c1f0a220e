/**
 * Finds exports that no other file uses. Names are compared as words, so an unused export is missed
 * if another file has the same name for something else.
 */
import { isTestSupport, LIBRARY, type SourceFile, type Violation } from "./layout.ts";
import { codeOf, lineAt } from "./scan.ts";

const EXPORT =
  /^export (?:async )?(?<kind>const|let|function\*?|class|type|interface) (?<name>[\w$]+)/gmu;
const WORD = /[\w$]+/gu;

/**
 * An index.ts only re-exports names, which does not count as a use. The public ones are for users
 * of the package.
 */
const isDoor = (path: string): boolean => path.endsWith("/index.ts") && !LIBRARY.includes(path);

/** A type may also be used in its own file, because it describes other exports there. */
export function unusedExports(files: readonly SourceFile[]): readonly Violation[] {
  const codes = files.map(({ path, text }) => ({ path, code: codeOf(text) }));
  const users = new Map<string, Set<string>>();
  for (const { path, code } of codes) {
    if (isDoor(path)) continue;
    for (const [word] of code.matchAll(WORD)) {
      const paths = users.get(word) ?? new Set();
      users.set(word, paths.add(path));
    }
  }
  return codes
    .filter(({ path }) => !isTestSupport(path) && !LIBRARY.includes(path))
    .flatMap(({ path, code }) =>
      [...code.matchAll(EXPORT)].flatMap((match) => {
        const { kind = "", name = "" } = match.groups ?? {};
        const isUsedElsewhere = (users.get(name)?.size ?? 0) > 1;
        const isType = kind === "type" || kind === "interface";
        if (isUsedElsewhere || (isType && countOf(code, name) > 1)) return [];
        return [
          { path, line: lineAt(code, match.index), message: `nobody uses the export ${name}` },
        ];
      }),
    );
}

function countOf(code: string, name: string): number {
  return [...code.matchAll(WORD)].filter(([word]) => word === name).length;
}
