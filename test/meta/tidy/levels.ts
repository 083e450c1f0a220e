/**
 * Production code asks `featuresAt` for a feature, and does not compare a feature level itself.
 *
 * Without types, a level is recognised by its name, which ends in "level". So a level must also not
 * be given another name. A few files negotiate levels or check formats. They may compare two levels
 * with each other, or with 0 for "none", but not with any other number or with a constant.
 */
import { isTestSupport, type SourceFile, topFolder, type Violation } from "./layout.ts";
import { codeOf, lineAt } from "./scan.ts";

const TABLE = "server/platform/features.ts";
const CHECKED_FOLDERS: readonly string[] = ["raft", "storage", "server"];

const NEGOTIATING: readonly string[] = [
  // The level that all members support.
  "server/replica/members/feature-levels.ts",
  // The level never falls, and a build refuses data of a level that it does not know.
  "server/kv/5-machine/kv-state-machine.ts",
  "server/kv/1-store/feature-level.ts",
  // The level that a command needs, against that of the cluster.
  "server/kv/2-commands/command/command-decoder.ts",
  "server/kv/2-commands/command/wide-command.ts",
];
/** Converts levels to the numbers that are stored, and knows no feature. */
const CONVERTING = "storage/encoding/provisional-level.ts";

const CONSTANT = String.raw`\b(?:\w+_)?LEVEL(?:_MAX|_\d+)?\b`;
/** `isLevel` and `hasLevel` are booleans, and `logLevel` is a word. */
const NAME = String.raw`(?<![\w#])#?(?!(?:is|has|knows|log)Level\b)(?:level|\w*Level(?:Max)?|${CONSTANT})\b`;
const PATH = String.raw`(?:[\w#]+(?:\(\))?\??\.)*`;
/** A level with what may stand between it and an operator: a call, a default, parentheses. */
const LEFT = String.raw`${NAME}(?:\(\))?(?:(?: \?\? [\w.#]+)?\))?`;
const RIGHT = String.raw`\(*${PATH}${NAME}(?![.(]\w)`;
/** The formatter puts a space before an operator, and none before the `<` of a type. */
const OPERATOR = String.raw` (?:[<>]=?|[=!]==?|[-+*/%&|^]|<<|>>>?)\s+`;
/** A comparison with a text concerns the level of a log line. */
const NO_NUMBER = String.raw`(?!["'\x60]|undefined\b)`;
const FIXED = String.raw`(?:[1-9][\d_.]*|0[\dxbo.]\w*|(?:\w+\.)*[A-Z][A-Z_\d]+)\b`;

const pattern = (...sources: readonly string[]): RegExp => new RegExp(sources.join("|"), "gu");

const ANY_USE = pattern(
  `${LEFT}${OPERATOR}(?=\\S)${NO_NUMBER}`,
  `(?<!["'\\x60])${OPERATOR}${RIGHT}`,
  String.raw`\bMath\.(?:min|max)\(\s*(?:[^;()]*,\s+)?${PATH}${NAME}[,)]`,
);
const WITH_FIXED = pattern(
  `${CONSTANT}${OPERATOR}|${OPERATOR}${CONSTANT}`,
  `${LEFT}${OPERATOR}${FIXED}`,
  `(?<![\\w.])${FIXED}${OPERATOR}${RIGHT}`,
);
/** A switch, a list of levels and a table by level are comparisons, too. */
const LOOKUP = pattern(
  String.raw`\bswitch \(${PATH}${NAME}\)`,
  String.raw`\.(?:includes|has|indexOf)\(${PATH}${NAME}\)`,
  String.raw`[\w\])]\[(?![A-Z])${PATH}#?featureLevel\]`,
);
const OTHER_NAME = String.raw`(?!${NAME})(?<![\w#])#?[a-z]\w*`;
const RENAMED = pattern(
  String.raw`${OTHER_NAME}(?:: number)? =\s+${PATH}#?featureLevel(?: \?\? \w+)?;`,
  String.raw`\{[^{};]*\bfeatureLevel: (?!number\b)${OTHER_NAME}(?=[^{};]*\}(?: = |: [A-Z]|\) =>))`,
);

export function levelComparisons(files: readonly SourceFile[]): readonly Violation[] {
  return files.flatMap(({ path, text }) => {
    const isChecked = CHECKED_FOLDERS.includes(topFolder(path)) && !isTestSupport(path);
    if (!isChecked || path === TABLE || path === CONVERTING || !/level/iu.test(text)) return [];
    const code = codeOf(text);
    const found = (search: RegExp, message: string): readonly Violation[] =>
      [...code.matchAll(search)].map(({ index }) => ({ path, line: lineAt(code, index), message }));
    const advice = `a level is compared: ask for a feature of ${TABLE}`;
    return [
      ...found(NEGOTIATING.includes(path) ? WITH_FIXED : ANY_USE, advice),
      ...found(LOOKUP, advice),
      ...found(RENAMED, 'a level gets a name that does not end in "level"'),
    ];
  });
}
