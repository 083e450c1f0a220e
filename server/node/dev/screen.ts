/** Prints the lines of all nodes, each with a coloured prefix. */
import { styleText } from "node:util";
import { wantsColour } from "../../platform/logger.ts";
import { standardOutput } from "../../platform/standard-output.ts";

const PREFIX_COLOURS = [
  "cyan",
  "yellow",
  "magenta",
  "green",
  "blue",
  "cyanBright",
  "yellowBright",
  "magentaBright",
  "greenBright",
] as const;

export interface Screen {
  readonly hasColour: boolean;
  nodeLine(name: string, text: string): void;
  say(text: string): void;
}

export function openScreen(
  names: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): Screen {
  const output = standardOutput();
  const hasColour = wantsColour(output.isTerminal, environment);
  const width = Math.max(...names.map(({ length }) => length));
  const prefixes = new Map(
    names.map((name, index) => {
      const colour = PREFIX_COLOURS[index % PREFIX_COLOURS.length] ?? "reset";
      const text = `${name.padEnd(width)} |`;
      return [name, hasColour ? styleText(colour, text, { validateStream: false }) : text];
    }),
  );
  return {
    hasColour,
    nodeLine: (name, text) => output.write(`${prefixes.get(name) ?? name} ${text}\n`),
    say: (text) => output.write(`${text}\n`),
  };
}
