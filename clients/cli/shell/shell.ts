/**
 * `raft-kv shell`: interactive on a terminal, or with lines from a pipe. It controls the terminal:
 * prompt, history, completion, colours, and Ctrl-C, which stops the current command but never the
 * shell.
 */
import { createInterface, type Interface } from "node:readline";
import { UsageError } from "../arguments.ts";
import { type Context, EXIT, type Terminal } from "../context.ts";
import { offersFor } from "../offers.ts";
import { write } from "../output.ts";
import { colouring, highlighted } from "./highlight.ts";
import { LineHistory } from "./history.ts";
import { Roles } from "./roles.ts";
import { type Execute, ShellSession } from "./session.ts";
import { quoted, wordsOf } from "./words.ts";

const NAME = "raft-kv> ";
const TRANSACTION = "txn> ";
const WELCOME = "`help` lists the commands; Ctrl-D ends the shell.\n";

export async function shell(context: Context, execute: Execute): Promise<number> {
  const session = new ShellSession(context, execute);
  const terminal = context.io.terminal?.();
  if (terminal === undefined) return await readLines(session, context.io.stdin);
  await write(context.io.stdout, WELCOME);
  return await new Conversation(session, context, terminal).run();
}

/** Later lines may depend on a failed one, so the shell ends. */
async function readLines(
  session: ShellSession,
  input: AsyncIterable<Uint8Array | string>,
): Promise<number> {
  let code: number = EXIT.ok;
  for await (const line of linesOf(input)) {
    code = await session.run(line);
    if (code > EXIT.absent) return code;
    if (session.isOver) break;
  }
  if (session.isInTransaction)
    throw new UsageError("the input has ended before `commit`, so the transaction was not sent");
  return code;
}

async function* linesOf(input: AsyncIterable<Uint8Array | string>): AsyncGenerator<string> {
  const decoder = new TextDecoder();
  let rest = "";
  for await (const chunk of input) {
    rest += typeof chunk === "string" ? chunk : decoder.decode(chunk, { stream: true });
    const lines = rest.split("\n");
    rest = lines.pop() ?? "";
    yield* lines;
  }
  if (rest !== "") yield rest;
}

class Conversation {
  readonly #session: ShellSession;
  readonly #context: Context;
  readonly #terminal: Terminal;
  readonly #history: LineHistory;
  readonly #lines: Interface;
  readonly #roles: Roles;
  /** Lines that were typed while a command ran. */
  readonly #waiting: string[] = [];
  #take: ((line: string | undefined) => void) | undefined;
  #running: AbortController | undefined;
  #isClosed = false;
  #nodes = "";

  constructor(session: ShellSession, context: Context, terminal: Terminal) {
    this.#session = session;
    this.#context = context;
    this.#terminal = terminal;
    const { env } = context.io;
    this.#history = new LineHistory(env);
    const hasColour = !env["NO_COLOR"] && env["TERM"] !== "dumb";
    const recolour = (piece: string) => this.#coloured(piece);
    this.#lines = createInterface({
      input: terminal.input,
      output: hasColour ? colouring(terminal.output, recolour) : terminal.output,
      terminal: true,
      history: this.#history.lines.toReversed(),
      historySize: 1_000,
      removeHistoryDuplicates: true,
      completer: (line: string, done: (error: null, found: [string[], string]) => void) => {
        void this.#complete(line).then((found) => done(null, found));
      },
    });
    this.#roles = new Roles(context, (nodes) => {
      this.#nodes = `${nodes} `;
      this.#showPrompt();
    });
    if (hasColour) terminal.input.on("keypress", this.#recolour);
  }

  async run(): Promise<number> {
    const lines = this.#lines;
    lines.on("line", (line) => {
      if (this.#take === undefined) this.#waiting.push(line);
      else this.#take(line);
    });
    lines.on("close", () => {
      this.#isClosed = true;
      this.#running?.abort();
      this.#take?.(undefined);
    });
    lines.on("SIGINT", () => this.#interrupt());
    void this.#roles.watch();
    while (!this.#session.isOver) {
      const line = await this.#next();
      if (line === undefined) break;
      this.#history.add(line);
      this.#running = new AbortController();
      await this.#session.run(line, this.#running.signal, this.#runProgram);
      this.#running = undefined;
    }
    this.#roles.close();
    this.#terminal.input.off("keypress", this.#recolour);
    if (this.#isClosed) await write(this.#context.io.stdout, "\n");
    else lines.close();
    return EXIT.ok;
  }

  /** Returns undefined at the end. */
  #next(): Promise<string | undefined> {
    const waiting = this.#waiting.shift();
    if (waiting !== undefined) return Promise.resolve(waiting);
    if (this.#isClosed) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      this.#take = (line) => {
        this.#take = undefined;
        resolve(line);
      };
      this.#lines.setPrompt(this.#prompt);
      this.#lines.prompt();
    });
  }

  get #prompt(): string {
    return this.#nodes + (this.#session.isInTransaction ? TRANSACTION : NAME);
  }

  /** Shows the prompt again, with the text typed so far. */
  #showPrompt(): void {
    if (this.#take === undefined) return;
    this.#lines.setPrompt(this.#prompt);
    this.#lines.prompt(true);
  }

  readonly #recolour = (_: unknown, key: { readonly name?: string } | undefined): void => {
    if (key?.name !== "tab" && this.#lines.line !== "") this.#showPrompt();
  };

  #coloured(piece: string): string {
    const { line } = this.#lines;
    if (line === "" || piece !== this.#prompt + line) return piece;
    const commands = this.#session.words.map(({ word }) => word);
    return this.#prompt + highlighted(line, commands);
  }

  /** Returns the possible completions of the last word, and the word itself. */
  async #complete(line: string): Promise<[string[], string]> {
    const words = wordsOf(line);
    const last = words.at(-1);
    const isNew = last === undefined || (last.end < line.length && !last.isOpen);
    const before = (isNew ? words : words.slice(0, -1)).map(({ text }) => text);
    const typed = isNew ? "" : last.text;
    const offers = await offersFor(before, typed, this.#session.words, this.#context);
    return [offers.map(({ word }) => `${quoted(word)} `), isNew ? "" : line.slice(last.start)];
  }

  /** Stops the current command, or clears the line. */
  #interrupt(): void {
    if (this.#running !== undefined) this.#running.abort();
    else {
      this.#lines.write(null, { ctrl: true, name: "e" });
      this.#lines.write(null, { ctrl: true, name: "u" });
    }
  }

  /** A program that runs in the shell uses the terminal meanwhile. */
  readonly #runProgram: Context["io"]["run"] = async (words, env, signal) => {
    const { input } = this.#terminal;
    this.#lines.pause();
    input.setRawMode(false);
    try {
      return await this.#context.io.run(words, env, signal);
    } finally {
      input.setRawMode(true);
      this.#lines.resume();
    }
  };
}
