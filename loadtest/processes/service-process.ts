/**
 * A child process that can receive signals, with its last lines of output to explain a crash.
 *
 * The IPC channel ties the process to this one: a server exits when its parent has exited, even
 * after `kill -9`.
 */
import { type ChildProcess, spawn } from "node:child_process";
import type { Readable } from "node:stream";

export interface ServiceCommand {
  readonly name: string;
  /** A command that starts Node.js, for example on another host or as another user. */
  readonly enter?: readonly string[];
  /** Flags for Node.js itself. */
  readonly nodeFlags?: readonly string[];
  readonly script: string;
  readonly args: readonly string[];
  /** Called with every line of output. The process object keeps only the last ones. */
  readonly onLine?: (line: string) => void;
}

/** Both are null if the process could not be started. */
export interface Exit {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

const LINES_KEPT = 200;

export class ServiceProcess {
  readonly name: string;
  /** Resolves when the process has exited and all of its output has been read. */
  readonly ended: Promise<Exit>;
  /** Resolves as soon as the process has exited. */
  readonly exited: Promise<void>;
  readonly #child: ChildProcess;
  readonly #lines: string[] = [];
  readonly #onLine: ((line: string) => void) | undefined;
  #exit: Exit | undefined = undefined;

  constructor(service: ServiceCommand) {
    const { name, enter = [], nodeFlags = [], script, args, onLine } = service;
    this.name = name;
    this.#onLine = onLine;
    const commandLine = [...enter, process.execPath, ...nodeFlags, script, ...args];
    const [command = "", ...rest] = commandLine;
    const child = spawn(command, rest, {
      stdio: ["ignore", "pipe", "pipe", "ipc"],
    });
    this.#child = child;
    this.#keepLines(child.stdout);
    this.#keepLines(child.stderr);
    this.exited = new Promise((resolve) => {
      child.once("exit", (code, signal) => {
        this.#exit = { code, signal };
        resolve();
      });
      child.on("error", (error) => {
        // This event also reports a signal or message that could not be delivered to a running
        // process.
        if (child.pid !== undefined) return;
        this.#keep([String(error)]);
        this.#exit = { code: null, signal: null };
        resolve();
      });
    });
    this.ended = new Promise((resolve, reject) => {
      child.once("close", (code, signal) => resolve({ code, signal }));
      child.once("error", reject);
    });
    // Callers that wait for `ended` get the error. Without any caller, the rejection must not end
    // this process.
    this.ended.catch(() => {});
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Undefined while the process runs. */
  get exit(): Exit | undefined {
    return this.#exit;
  }

  get isRunning(): boolean {
    return this.#exit === undefined;
  }

  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  send(message: object): void {
    this.#child.send(message);
  }

  onMessage(run: (message: unknown) => void): void {
    this.#child.on("message", run);
  }

  /** The last lines of standard output and standard error. */
  get lines(): readonly string[] {
    return this.#lines;
  }

  /** Removes one line, so that the next search finds a newer one. */
  takeLine(index: number): string | undefined {
    return this.#lines.splice(index, 1)[0];
  }

  lastWords(count = 12): string {
    return this.#lines
      .slice(-count)
      .map((line) => `  ${this.name} | ${line}`)
      .join("\n");
  }

  #keepLines(stream: Readable | null): void {
    let rest = "";
    stream?.setEncoding("utf8");
    stream?.on("data", (chunk: string) => {
      const lines = (rest + chunk).split("\n");
      rest = lines.pop() ?? "";
      this.#keep(lines);
    });
    stream?.on("end", () => {
      if (rest !== "") this.#keep([rest]);
    });
  }

  #keep(lines: readonly string[]): void {
    this.#lines.push(...lines);
    for (const line of lines) this.#onLine?.(line);
    if (this.#lines.length > LINES_KEPT) this.#lines.splice(0, this.#lines.length - LINES_KEPT);
  }
}

export function describeExit({ code, signal }: Exit): string {
  if (signal !== null) return `was killed by ${signal}`;
  return code === null ? "could not be started" : `exited with code ${code}`;
}
