/** Formats the help texts of the client commands. */
import {
  COMMANDS,
  COMMON_OPTIONS,
  type CommandName,
  type CommandText,
  namesOf,
  type OptionTexts,
  usageOf,
} from "./commands.ts";
import { OPTIONS, type OptionSpelling } from "./option-spellings.ts";

const WIDTH = 100;
const INDENT = "  ";
/** The column in which the descriptions of the options begin. */
const COLUMN = 26;

const CLOSING = `
Exit codes:
  0  done
  1  no such key, or the condition does not hold; nothing changed
  2  the command line is invalid
  3  not done: no node could be reached, or the request was refused; nothing changed
  4  unknown: a write may have been applied, or may still be
  5  the output could not be written, to a full disk for example; a write was applied

In keys, control characters and bytes that are not text are shown as \\xHH. Type them the same way.
Any other backslash stands for itself: 'C:\\x41' is a key that contains a backslash.
`;

export function helpText(name: CommandName): string {
  const { about, terms = {}, examples }: CommandText = COMMANDS[name];
  // Options after -- belong to the program there.
  const [own = "", ...program] = usageOf(name).split(" -- ");
  return [
    `Usage: raft-kv ${[`${own} [options]`, ...program].join(" -- ")}`,
    "",
    ...wrapped(about, WIDTH),
    "",
    ...tableLines(Object.entries(terms)),
    ...optionLines(COMMANDS[name].options),
    "Examples:",
    ...examples.map((line) => `${INDENT}raft-kv ${line}`),
    "",
    "Options of every client command:",
    ...optionLines(COMMON_OPTIONS),
  ]
    .join("\n")
    .trimEnd()
    .concat("\n", CLOSING);
}

function optionLines(texts: OptionTexts): readonly string[] {
  const rows = namesOf(texts).map((name): Row => {
    const spelling: OptionSpelling = OPTIONS[name];
    const short = spelling.short === undefined ? "    " : `-${spelling.short}, `;
    return [`${short}--${name} ${spelling.value ?? ""}`.trimEnd(), texts[name] ?? ""];
  });
  return tableLines(rows);
}

type Row = readonly [term: string, meaning: string];

/** Returns the rows in two columns, followed by an empty line if there are any. */
function tableLines(rows: readonly Row[]): readonly string[] {
  const lines = rows.flatMap(([term, meaning]) => {
    const typed = INDENT + term;
    const text = wrapped(meaning, WIDTH - COLUMN).map(
      (line, index) => (index === 0 && typed.length < COLUMN ? typed : "").padEnd(COLUMN) + line,
    );
    return typed.length < COLUMN ? text : [typed, ...text];
  });
  return lines.length === 0 ? [] : [...lines, ""];
}

function wrapped(text: string, width: number): readonly string[] {
  const lines: string[] = [];
  for (const word of text.split(" ")) {
    const last = lines.at(-1);
    if (last !== undefined && last.length + 1 + word.length <= width) {
      lines[lines.length - 1] = `${last} ${word}`;
    } else {
      lines.push(word);
    }
  }
  return lines;
}
