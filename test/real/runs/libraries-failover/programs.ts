/** The running programs of some set-ups, and what they have printed (setups.ts). */
import { type ChildProcess, spawn } from "node:child_process";
import { createInterface } from "node:readline";
import { programOf, type Setup } from "./setups.ts";

export interface Call {
  readonly key: string;
  /** When the call ended, by `performance.now()`. */
  readonly atMs: number;
  readonly error: string | undefined;
}

const OUTCOME = /^(\S+) (\d+) (?:ok|error (.*))$/u;
const LAST_WORDS_MAX = 2_000;

export class Programs {
  readonly #children: ChildProcess[] = [];
  readonly #calls = new Map<string, Call[]>();
  #failure: string | undefined;

  constructor(setups: readonly Setup[], sentinels: readonly number[]) {
    process.once("exit", this.stop);
    for (const { name } of setups) this.#calls.set(name, []);
    for (const language of new Set(setups.map((setup) => setup.language))) {
      const names = setups.filter((setup) => setup.language === language).map(({ name }) => name);
      this.#start([...programOf(language).command, names.join(), ...sentinels.map(String)]);
    }
  }

  /** Throws if a program has ended, since its set-ups would look like stuck ones. */
  callsOf({ name }: Setup): readonly Call[] {
    if (this.#failure !== undefined) throw new Error(this.#failure);
    return this.#calls.get(name) ?? [];
  }

  readonly stop = (): void => {
    process.off("exit", this.stop);
    for (const child of this.#children) child.kill("SIGKILL");
  };

  #start([command = "", ...words]: readonly string[]): void {
    const child = spawn(command, words, { stdio: ["ignore", "pipe", "pipe"] });
    this.#children.push(child);
    let lastWords = "";
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      lastWords = (lastWords + text).slice(-LAST_WORDS_MAX);
    });
    child.once("close", () => {
      this.#failure ??= `${command} ${words.join(" ")} has ended:\n${lastWords}`;
    });
    createInterface(child.stdout).on("line", (line) => {
      const [, name = "", number, error] = OUTCOME.exec(line) ?? [];
      this.#calls.get(name)?.push({ key: `${name}:${number}`, atMs: performance.now(), error });
    });
  }
}
