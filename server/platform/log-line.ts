/**
 * Formats a JSON log line for people: time, level, message, then `key=value`. Roles and terms are
 * coloured, because elections matter most in the log of a Raft cluster.
 *
 * Text from fields is escaped, so that an entry is one line (a stack follows indented) and cannot
 * control the terminal.
 */
import { styleText } from "node:util";
import * as z from "zod";

const lineSchema = z.looseObject({
  time: z.string(),
  level: z.string(),
  message: z.string().default(""),
});

type Colour = Parameters<typeof styleText>[0];

const LEVEL_COLOURS = new Map<string, Colour>([
  ["debug", "dim"],
  ["info", "cyan"],
  ["warn", "yellow"],
  ["error", "red"],
]);

const ROLE_COLOURS = new Map<string, Colour>([
  ["leader", ["bold", "green"]],
  ["candidate", "yellow"],
  ["pre-candidate", "yellow"],
  ["follower", "cyan"],
  ["learner", "cyan"],
]);

/** These fields are shown in another way, or are in the supervisor's prefix. */
const UNSHOWN = new Set(["time", "level", "message", "node", "stack"]);

export function formatLogLine(json: string, hasColour: boolean): string {
  const paint = (colour: Colour | undefined, text: string): string =>
    hasColour && colour !== undefined ? styleText(colour, text, { validateStream: false }) : text;
  const line = lineSchema.parse(JSON.parse(json));
  const clock = line.time.slice("2000-01-01T".length, "2000-01-01T00:00:00.000".length);
  const parts = [
    paint("dim", clock),
    paint(LEVEL_COLOURS.get(line.level), line.level.toUpperCase().padEnd(5)),
    paint(
      line.level === "info" ? undefined : LEVEL_COLOURS.get(line.level),
      printable(line.message),
    ),
  ];
  for (const [name, value] of Object.entries(line)) {
    if (UNSHOWN.has(name)) continue;
    const text = fieldText(value);
    parts.push(`${paint("dim", `${printable(name)}=`)}${paint(fieldColour(name, text), text)}`);
  }
  return `${parts.join(" ")}\n${stackLines(line["stack"])}`;
}

/** A stack does not fit on one line. */
function stackLines(stack: unknown): string {
  if (typeof stack !== "string") return "";
  const lines = stack.split("\n").map((line) => `    ${printable(line.trim())}\n`);
  return lines.join("");
}

function fieldColour(name: string, text: string): Colour | undefined {
  if (name === "role") return ROLE_COLOURS.get(text);
  if (name === "term" || name === "leader") return "bold";
  if (name === "error") return "red";
  return undefined;
}

function fieldText(value: unknown): string {
  if (typeof value === "string") {
    return /^[\w.:/@+-]+$/u.test(value) ? printable(value) : printable(JSON.stringify(value));
  }
  const error = errorSchema.safeParse(value);
  if (error.success) return printable(JSON.stringify(error.data.message));
  return printable(JSON.stringify(value) ?? "undefined");
}

/** The format in which pino prints an Error. */
const errorSchema = z.looseObject({ type: z.string(), message: z.string(), stack: z.string() });

function printable(text: string): string {
  return text.replace(
    /[\p{Cc}\u2028\u2029]/gu,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
