/**
 * Colours the command line in the shell: known and unknown commands and options, and quoted text.
 * Readline writes prompt and text in one piece, and the output stream replaces this piece with a
 * coloured one. If readline wrote it in another way, it would have no colours.
 */
import { styleText } from "node:util";
import { COMMANDS, COMMON_OPTIONS, isClientCommand, namesOf } from "../commands.ts";
import { type Word, wordsOf } from "./words.ts";

const COLOURS = { known: "bold", option: "cyan", wrong: "red", text: "green" } as const;

export function highlighted(line: string, commands: readonly string[]): string {
  let shown = "";
  let at = 0;
  const words = wordsOf(line);
  const name = words[0]?.text ?? "";
  words.forEach((word, index) => {
    const raw = line.slice(word.start, word.end);
    const colour = index === 0 ? commandColour(word, line, commands) : colourOf(word, name);
    shown += line.slice(at, word.start);
    shown +=
      colour === undefined ? raw : styleText(COLOURS[colour], raw, { validateStream: false });
    at = word.end;
  });
  return shown + line.slice(at);
}

function commandColour({ text, end }: Word, line: string, commands: readonly string[]) {
  if (commands.includes(text)) return "known";
  const mayBecomeOne = end === line.length && commands.some((each) => each.startsWith(text));
  return mayBecomeOne ? undefined : "wrong";
}

function colourOf({ text, kind }: Word, command: string): keyof typeof COLOURS | undefined {
  if (kind !== "plain") return "text";
  if (!text.startsWith("--") || text === "--" || !isClientCommand(command)) return undefined;
  const name = text.slice(2).replace(/=.*$/u, "");
  const options = namesOf({ ...COMMANDS[command].options, ...COMMON_OPTIONS });
  return options.some((each) => each.startsWith(name)) ? "option" : "wrong";
}

/**
 * Returns the same stream, except that it writes `coloured()` instead of a piece that equals
 * `plain()`.
 */
export function colouring(
  output: NodeJS.WritableStream,
  recolour: (piece: string) => string,
): NodeJS.WritableStream {
  return new Proxy(output, {
    get(target, name) {
      const value: unknown = Reflect.get(target, name, target);
      if (typeof value !== "function") return value;
      if (name !== "write") return value.bind(target);
      return (piece: unknown, ...rest: unknown[]) =>
        value.call(target, typeof piece === "string" ? recolour(piece) : piece, ...rest);
    },
  });
}
