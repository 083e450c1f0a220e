/** Rules for the contents of files, and for the lengths of lines, functions and files. */
import { isTestSupport, type SourceFile, topFolder, type Violation } from "./layout.ts";
import { codeOf, functionsOf, lineAt } from "./scan.ts";

const COLUMNS_MAX = 100;
const FUNCTION_LINES_MAX = 70;
/** Only lines with code count, so that the limit never costs a comment. */
const FILE_LINES_MAX = 500;
const TEST_FILE_LINES_MAX = 800;

/** A word that is not allowed in the code of some files. */
interface Ban {
  readonly pattern: RegExp;
  readonly message: string;
  readonly appliesTo: (path: string) => boolean;
}

/** Matches names that are used as values, but not properties, keys or parts of longer words. */
function name(names: string): RegExp {
  return new RegExp(`(?<![.\\w$#])(?:${names})(?![\\w$]|\\??:)`, "gu");
}

const isProduction = (path: string): boolean => !isTestSupport(path);

const mayTellTime = (path: string): boolean =>
  path === "server/platform/clock.ts" ||
  path === "clients/clock.ts" ||
  path === "ui/dashboard/clock.ts" ||
  // Half of each of these two files runs in another thread, which gets it as text.
  path === "server/replica/peer/vouching/vouch-thread.ts" ||
  path === "server/node/embed/block-watch.ts" ||
  path.startsWith("server/node/dev/") ||
  path.startsWith("loadtest/");

const BANS: readonly Ban[] = [
  {
    pattern: name(
      "Date|setTimeout|setInterval|setImmediate|queueMicrotask|performance|console|process|Buffer|" +
        "fetch|crypto|globalThis|require|async|await|Promise",
    ),
    message: "raft/ is pure: no clock, no I/O, no ambient names, nothing asynchronous",
    appliesTo: (path) => topFolder(path) === "raft" && isProduction(path),
  },
  {
    pattern: /(?<![.\w])Math\s*\.\s*random/gu,
    message: "randomness is handed in, so that a run can be repeated",
    appliesTo: (path) => topFolder(path) === "raft" || isTestSupport(path),
  },
  {
    pattern:
      /(?<![.\w$#])(?:(?:setTimeout|setInterval|setImmediate)(?![\w$])|(?:Date\s*\.\s*now|performance\s*\.\s*now|process\s*\.\s*hrtime)\b|new\s+Date\b(?!\(\w))/gu,
    message: "time comes from the Clock port",
    appliesTo: (path) => isProduction(path) && !mayTellTime(path),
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
    pattern: /(?<![.\w$#])console\s*\./gu,
    message: "only the logger and the command lines speak",
    appliesTo: (path) =>
      isProduction(path) &&
      topFolder(path) !== "loadtest" &&
      path !== "clients/encoding/warnings.ts",
  },
  {
    pattern: /(?:[:<|&]|\bas|=>)\s*any\b|,\s*any\s*>/gu,
    message: "`any` switches the checks off",
    appliesTo: () => true,
  },
  {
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
      ...lengths(file, code),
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

function lengths({ path, text }: SourceFile, code: string): readonly Violation[] {
  const lines = text.split("\n");
  const linesMax = isTestSupport(path) ? TEST_FILE_LINES_MAX : FILE_LINES_MAX;
  const found: Violation[] = [];
  const codeLines = code.split("\n");
  const count = codeLines.filter((line) => line.trim() !== "").length;
  if (count > linesMax) {
    found.push({ path, line: 0, message: `${count} lines of code, more than ${linesMax}` });
  }
  lines.forEach((line, index) => {
    if ([...line].length <= COLUMNS_MAX || isOneText(line, codeLines[index] ?? "")) return;
    found.push({ path, line: index + 1, message: `wider than ${COLUMNS_MAX} columns` });
  });
  for (const { firstLine, lastLine, ownLines } of functionsOf(code)) {
    // A test suite is a function with many tests, so each of its tests is measured separately.
    const length = isTestSupport(path) ? ownLines : lastLine - firstLine + 1;
    if (length <= FUNCTION_LINES_MAX) continue;
    const message = `a function of ${length} lines, more than ${FUNCTION_LINES_MAX}`;
    found.push({ path, line: firstLine, message });
  }
  return found;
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
