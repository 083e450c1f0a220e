/**
 * Finds and starts foreign programs, and kills them when this process exits. Their output is kept
 * only to explain a crash, or to see that they are ready.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { accessSync, constants } from "node:fs";
import { delimiter, join } from "node:path";

const TEXT_KEPT = 4_000;

export interface Command {
  readonly file: string;
  readonly args: readonly string[];
  readonly directory: string;
}

/** Returns the full path of a program in `directory`, or in the PATH if no directory is given. */
export function findProgram(name: string, directory?: string): string | undefined {
  const places =
    directory === undefined ? (process.env["PATH"] ?? "").split(delimiter) : [directory];
  return places.map((place) => join(place, name)).find(isExecutable);
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

export class Program {
  readonly #command: Command;
  readonly #child: ChildProcess;
  readonly #kill = (): void => this.end();
  #text = "";
  #hasEnded = false;

  constructor(command: Command) {
    const { file, args, directory } = command;
    this.#command = command;
    this.#child = spawn(file, args, { cwd: directory, stdio: ["ignore", "pipe", "pipe"] });
    const keep = (text: unknown): void => {
      this.#text = (this.#text + String(text)).slice(-TEXT_KEPT);
    };
    this.#child.stdout?.on("data", keep);
    this.#child.stderr?.on("data", keep);
    this.#child.on("error", keep);
    this.#child.once("close", () => {
      this.#hasEnded = true;
    });
    process.once("exit", this.#kill);
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Whether the end of the output has this text. */
  hasPrinted(text: string): boolean {
    return this.#text.includes(text);
  }

  assertAlive(): void {
    if (!this.#hasEnded) return;
    throw new Error(`${this.#command.file} ended unasked:\n${this.#text}`);
  }

  end(): void {
    process.removeListener("exit", this.#kill);
    this.#child.kill("SIGKILL");
  }
}

/**
 * Returns the complete output of a program. Fails if the program fails or exceeds the time limit.
 * The signal ends it.
 */
export function outputOf(
  { file, args, directory }: Command,
  limitSeconds: number,
  signal?: AbortSignal,
): Promise<string> {
  return new Promise((resolve, reject) => {
    const child = spawn(file, args, {
      cwd: directory,
      stdio: ["ignore", "pipe", "pipe"],
      timeout: limitSeconds * 1_000,
      killSignal: "SIGKILL",
      signal,
    });
    let text = "";
    for (const stream of [child.stdout, child.stderr]) {
      stream.setEncoding("utf8").on("data", (chunk: string) => {
        text += chunk;
      });
    }
    child.on("error", reject);
    child.on("close", (code, killedBy) => {
      if (code === 0) resolve(text);
      else reject(new Error(`${file} ended with ${killedBy ?? code}:\n${text.slice(-TEXT_KEPT)}`));
    });
  });
}
