/** Those rules for the contents of files that Biome lacks. The others are in biome.json. */
import { isTestSupport, type SourceFile, topFolder, type Violation } from "./layout.ts";
import { codeOf, functionsOf, lineAt } from "./scan.ts";

const COLUMNS_MAX = 100;
const TEST_FUNCTION_LINES_MAX = 70;

/** A word that is not allowed in the code of some files. */
interface Ban {
  readonly pattern: RegExp;
  readonly message: string;
  readonly appliesTo: (path: string) => boolean;
}

const isProduction = (path: string): boolean => !isTestSupport(path);

const mayTellDate = (path: string): boolean =>
  path === "ui/dashboard/clock.ts" ||
  path.startsWith("server/node/dev/") ||
  path.startsWith("loadtest/");

const BANS: readonly Ban[] = [
  {
    pattern: /(?<![.\w$#])(?:async|await)(?![\w$]|\??:)/gu,
    message: "raft/ is synchronous",
    appliesTo: (path) => topFolder(path) === "raft" && isProduction(path),
  },
  {
    // Biome could only refuse every `Date`, also one that formats a given time.
    pattern: /\bnew\s+Date\b(?!\(\w)/gu,
    message: "time comes from the Clock port",
    appliesTo: (path) => isProduction(path) && !mayTellDate(path),
  },
  {
    pattern: /instanceof Error &&[^;]*?\.code\b/gu,
    message: "in Jest, the errors of Node.js come from another realm: use Object(error).code",
    appliesTo: (path) => isProduction(path) && ["server", "storage"].includes(topFolder(path)),
  },
  {
    pattern: /^ .*\bfunction\*|^ {4,}\*\w+\(/gmu,
    message: "V8 gives such a generator a new prototype for each command: move it to the top level",
    appliesTo: (path) => isProduction(path) && path.startsWith("server/api/resp/"),
  },
  {
    // Biome's useArraySortCompare misses readonly arrays, and spreads such as `[...set]`.
    pattern: /\.(?:sort|toSorted)\(\s*\)/gu,
    message: "the default order compares texts: 10 before 9",
    // This file sorts only typed arrays, whose default order is numeric and much faster.
    appliesTo: (path) => !path.endsWith("eviction/ranking.ts"),
  },
];

export function styleViolations(files: readonly SourceFile[]): readonly Violation[] {
  return files.flatMap((file) => {
    const code = codeOf(file.text);
    return [
      ...bannedNames(file.path, code),
      ...wideLines(file, code),
      ...longTestFunctions(file.path, code),
      ...unfinished(file),
      ...missingHeader(file),
    ];
  });
}

function bannedNames(path: string, code: string): readonly Violation[] {
  return BANS.filter(({ appliesTo }) => appliesTo(path)).flatMap(({ pattern, message }) =>
    [...code.matchAll(pattern)].map((match) => ({
      path,
      line: lineAt(code, match.index),
      message: `${match[0].trim()}: ${message}`,
    })),
  );
}

/** The formatter leaves comments and long names as they are. */
function wideLines({ path, text }: SourceFile, code: string): readonly Violation[] {
  const codeLines = code.split("\n");
  return text.split("\n").flatMap((line, index) => {
    if ([...line].length <= COLUMNS_MAX || isOneText(line, codeLines[index] ?? "")) return [];
    return [{ path, line: index + 1, message: `wider than ${COLUMNS_MAX} columns` }];
  });
}

/** Measures each test of a suite separately. Biome would count them all as lines of the suite. */
function longTestFunctions(path: string, code: string): readonly Violation[] {
  if (isProduction(path)) return [];
  return functionsOf(code)
    .filter(({ ownLines }) => ownLines > TEST_FUNCTION_LINES_MAX)
    .map(({ firstLine, ownLines }) => ({
      path,
      line: firstLine,
      message: `a function of ${ownLines} lines, more than ${TEST_FUNCTION_LINES_MAX}`,
    }));
}

/** A quoted sentence may exceed the limit, but the rest of the line must fit. */
function isOneText(line: string, code: string): boolean {
  const comment = /\/\/|\/\*|^\s*\*/u.exec(line);
  if (comment !== null && code.slice(comment.index).trim() === "") return false;
  const indent = line.length - line.trimStart().length;
  return indent + code.trim().replace(/ {2,}/gu, "").length <= COLUMNS_MAX;
}

/** The words are composed here, so that this file does not contain them. */
const MARKS = [["TO", "DO"].join(""), ["FIX", "ME"].join(""), ["X", "XX"].join("")];

function unfinished({ path, text }: SourceFile): readonly Violation[] {
  return [...text.matchAll(new RegExp(`\\b(?:${MARKS.join("|")})\\b`, "gu"))].map((match) => ({
    path,
    line: lineAt(text, match.index),
    message: `${match[0]}: finish it, or write it down elsewhere`,
  }));
}

function missingHeader({ path, text }: SourceFile): readonly Violation[] {
  if (path.endsWith(".test.ts") || /^(?:#![^\n]*\n)?\/(?:\*\*|\/)/u.test(text)) return [];
  return [{ path, line: 1, message: "a file opens by saying what it owns" }];
}

/** A document has exactly one title. A second one means that it should be two documents. */
export function markdownViolations(files: readonly SourceFile[]): readonly Violation[] {
  return files.flatMap(({ path, text }) => {
    const prose = text.replace(/^(`{3,}|~{3,})[^\n]*\n[\s\S]*?^\1/gmu, "");
    const titles = prose.match(/^# /gmu)?.length ?? 0;
    return titles === 1 ? [] : [{ path, line: 0, message: `${titles} titles, not one` }];
  });
}
