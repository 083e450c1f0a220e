/**
 * `raft-kv shell` without its terminal: it takes lines and runs their client commands with a shared
 * client. It has a few commands of its own, and transactions of several lines.
 */
import { UsageError } from "../arguments.ts";
import { COMMANDS, isClientCommand } from "../commands.ts";
import { CLIENT_OFFERS } from "../completion.ts";
import { type ClientIo, type Context, complain, EXIT, type Offer } from "../context.ts";
import { write } from "../output.ts";
import { ROLES_LEGEND } from "./roles.ts";
import { TRANSACTION_LINES, TypedTransaction } from "./transaction.ts";
import { typedWords } from "./words.ts";

/** Runs one client command with the shell's client and returns its exit code. */
export type Execute = (
  words: readonly string[],
  io: ClientIo,
  signal: AbortSignal | undefined,
) => Promise<number>;

const OWN_WORDS: readonly Offer[] = [
  { word: "help", summary: "list the commands" },
  { word: "begin", summary: "begin a transaction" },
  { word: "exit", summary: "end the shell" },
];
/** The shell has its own versions of these commands. */
const ELSEWHERE: ReadonlySet<string> = new Set(["shell", "completion"]);
const TRANSACTION_WORDS = [
  ...new Set(TRANSACTION_LINES.map(([line]) => line.replace(/ .*/u, ""))),
].map((word) => ({ word, summary: "" }));
const EXAMPLE_COLUMNS = 34;

export class ShellSession {
  readonly #context: Context;
  readonly #execute: Execute;
  #transaction: TypedTransaction | undefined;
  #isOver = false;

  constructor(context: Context, execute: Execute) {
    // Standard input is in use for the lines of the shell.
    const io = { ...context.io, stdin: taken() };
    this.#context = { ...context, io };
    this.#execute = execute;
  }

  get isOver(): boolean {
    return this.#isOver;
  }

  get isInTransaction(): boolean {
    return this.#transaction !== undefined;
  }

  /** The possible first words of a line. */
  get words(): readonly Offer[] {
    if (this.#transaction !== undefined) return TRANSACTION_WORDS;
    return [...CLIENT_OFFERS.filter(({ word }) => !ELSEWHERE.has(word)), ...OWN_WORDS];
  }

  /** Runs a line and returns the exit code of its command. Never rejects. */
  async run(line: string, signal?: AbortSignal, run = this.#context.io.run): Promise<number> {
    try {
      const words = line.trimStart().startsWith("#") ? [] : typedWords(line);
      if (words.length === 0) return EXIT.ok;
      return await this.#runWords(words, { ...this.#context.io, run }, signal);
    } catch (error) {
      const message = `raft-kv: ${error instanceof Error ? error.message : String(error)}`;
      const code = "INVALID_ARGUMENT";
      await complain(this.#context, { code, message, outcome: "not_applied" });
      return EXIT.usage;
    }
  }

  async #runWords(words: readonly string[], io: ClientIo, signal: AbortSignal | undefined) {
    const [name = "", topic = ""] = words;
    if (name === "exit" || name === "quit") {
      this.#isOver = true;
      return EXIT.ok;
    }
    if (name === "help") {
      if (isClientCommand(topic)) return await this.#execute([topic, "--help"], io, signal);
      await write(io.stdout, this.isInTransaction ? transactionHelp() : shellHelp());
      return EXIT.ok;
    }
    if ((name === "begin" || name === "commit") && words.length > 1)
      throw new UsageError(`${name} takes no arguments; for options, use txn JSON`);
    if (this.#transaction !== undefined) {
      return await this.#continue(this.#transaction, words, io, signal);
    }
    if (name === "begin") {
      this.#transaction = new TypedTransaction();
      return EXIT.ok;
    }
    if (name === "txn" && words.length === 1) {
      throw new UsageError("`begin` begins a transaction that is typed line by line");
    }
    return await this.#execute(words, io, signal);
  }

  async #continue(
    transaction: TypedTransaction,
    words: readonly string[],
    io: ClientIo,
    signal: AbortSignal | undefined,
  ): Promise<number> {
    if (words[0] === "cancel") {
      this.#transaction = undefined;
      return EXIT.ok;
    }
    if (words[0] !== "commit") {
      transaction.add(words);
      return EXIT.ok;
    }
    const json = transaction.toJson();
    this.#transaction = undefined;
    return await this.#execute(["txn", json], io, signal);
  }
}

async function* taken(): AsyncGenerator<string> {
  yield* [];
  throw new UsageError("the shell reads its own lines there");
}

function shellHelp(): string {
  const lines = Object.entries(COMMANDS).flatMap(
    ([
      name,
      {
        examples: [first],
        summary,
      },
    ]) =>
      ELSEWHERE.has(name) || first.length > EXAMPLE_COLUMNS ? [] : [[first, summary] as const],
  );
  return table([
    ...lines,
    ["begin", "a transaction, line by line; `help` then lists its commands"],
    ["help put", "the help of a command"],
    ["exit", "or Ctrl-D. Ctrl-C stops a command; Tab completes commands and keys"],
  ]).concat(`\n${ROLES_LEGEND}\n`);
}

function transactionHelp(): string {
  return table(TRANSACTION_LINES);
}

function table(rows: readonly (readonly [string, string])[]): string {
  return rows
    .map(([left, right]) => `  ${left.padEnd(EXAMPLE_COLUMNS)}${right}`.trimEnd())
    .join("\n")
    .concat("\n");
}
