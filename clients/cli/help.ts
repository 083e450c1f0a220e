/** Formats the help texts of the client commands. */
import {
  COMMANDS,
  COMMON_OPTIONS,
  type CommandName,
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
  const { about, examples } = COMMANDS[name];
  // Options after -- belong to the program there.
  const [own = "", ...program] = usageOf(name).split(" -- ");
  return [
    `Usage: raft-kv ${[`${own} [options]`, ...program].join(" -- ")}`,
    "",
    ...wrapped(about, WIDTH),
    "",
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

/** Returns the lines of the options, followed by an empty line if there are any. */
function optionLines(texts: OptionTexts): readonly string[] {
  const lines = namesOf(texts).flatMap((name) => {
    const spelling: OptionSpelling = OPTIONS[name];
    const short = spelling.short === undefined ? "    " : `-${spelling.short}, `;
    const typed = `${INDENT}${short}--${name} ${spelling.value ?? ""}`.trimEnd();
    const text = wrapped(texts[name] ?? "", WIDTH - COLUMN).map(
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
