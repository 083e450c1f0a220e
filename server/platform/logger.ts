/**
 * The log of a node: structured lines on standard output, JSON for machines, readable lines for
 * people.
 *
 * - It never contains keys and values of users: fields that could have them are removed.
 * - Logging never blocks the event loop and never ends the process (`standard-output.ts`).
 */
import { pino } from "pino";
import type { EventCode } from "./event-code.ts";
import { formatLogLine } from "./log-line.ts";
import { type LogSink, standardOutput } from "./standard-output.ts";

export type LogFields = Readonly<Record<string, unknown>>;
/** Each line above the level `debug` names its code. */
export type EventFields = LogFields & { readonly event: EventCode };
export type LogLevel = "debug" | "info" | "warn" | "error";
export type LogFormat = "auto" | "json" | "text";

export interface Logger {
  debug(fields: LogFields, message: string): void;
  info(fields: EventFields, message: string): void;
  warn(fields: EventFields, message: string): void;
  error(fields: EventFields, message: string): void;
}

export interface LoggerOptions {
  readonly level: LogLevel;
  readonly format: LogFormat;
  /** Part of every JSON line; undefined for a process that is not a node. */
  readonly nodeId: number | undefined;
}

/** Removed from every line, so that a mistake in a log call cannot reveal user data. */
export const SECRET_FIELDS = ["key", "value", "previous", "command", "body", "data", "token"];

/** Creates the log of the process on standard output, in readable form on a terminal. */
export function createLogger(options: LoggerOptions): Logger {
  const output = standardOutput();
  const { isTerminal } = output;
  return createLoggerOn(output, options, {
    isTerminal,
    hasColour: wantsColour(isTerminal, process.env),
  });
}

export function createLoggerOn(
  sink: LogSink,
  options: LoggerOptions,
  output: { readonly isTerminal: boolean; readonly hasColour: boolean },
): Logger {
  const isText = options.format === "text" || (options.format === "auto" && output.isTerminal);
  const destination = isText
    ? { write: (json: string) => sink.write(formatLogLine(json, output.hasColour)) }
    : sink;
  return pino(
    {
      level: options.level,
      base: options.nodeId === undefined ? {} : { node: options.nodeId },
      timestamp: pino.stdTimeFunctions.isoTime,
      messageKey: "message",
      formatters: { level: (label) => ({ level: label }) },
      serializers: { error: pino.stdSerializers.err },
      redact: { paths: SECRET_FIELDS, remove: true },
    },
    destination,
  );
}

/** https://no-color.org and https://force-color.org, in the order the latter asks for. */
export function wantsColour(
  isTerminal: boolean,
  environment: Readonly<Record<string, string | undefined>>,
): boolean {
  if ((environment["NO_COLOR"] ?? "") !== "") return false;
  const forced = environment["FORCE_COLOR"] ?? "";
  if (forced !== "") return forced !== "0";
  return isTerminal && environment["TERM"] !== "dumb";
}
