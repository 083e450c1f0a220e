/**
 * Programs that were written for the last release, in strict TypeScript with the package as an
 * import. Each must compile with the current types, and print the output in its last comment.
 */
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { ROOT } from "../real/support/cluster-process.ts";
import { Values } from "./pattern.ts";

const run = promisify(execFile);
const COMPILER = join(ROOT, "node_modules", "typescript", "bin", "tsc");

/** The programs of the last release's manual, which record-manual.ts has copied. */
export const MANUAL = "test/releases/interface/manual.md";

/** Makes a temporary folder in which programs can import the package. */
export function homeOfPrograms(): string {
  const home = mkdtempSync(join(tmpdir(), "raft-kv-programs-"));
  mkdirSync(join(home, "node_modules"));
  symlinkSync(ROOT, join(home, "node_modules", "raft-kv"));
  return home;
}

/** Resolves with the compiler's errors, or with an empty text. */
export function compilerErrors(...args: readonly string[]): Promise<string> {
  return run(process.execPath, [COMPILER, ...args, "--pretty", "false"]).then(
    ({ stdout }) => stdout,
    (error) => String(error.stdout || error),
  );
}

export class Programs {
  readonly #home = homeOfPrograms();

  /** Compiles all programs. Resolves with the compiler's errors, or with an empty text. */
  compile(): Promise<string> {
    const project = join(ROOT, "test", "releases", "tsconfig.json");
    return compilerErrors("-p", project, "--outDir", this.#home);
  }

  /** Runs a compiled program. Resolves with its output if that is not the expected one. */
  async problemOf(
    path: string,
    env: Readonly<Record<string, string>>,
  ): Promise<string | undefined> {
    const source = readFileSync(join(ROOT, "test", "releases", path), "utf8");
    const [, expected = ""] = /^\/\* Prints:\n(.*)\*\/\n$/msu.exec(source) ?? [];
    const program = join(this.#home, path.replace(/\.mts$/u, ".mjs"));
    const printed = await run(process.execPath, [program], {
      env: { ...process.env, ...env },
    }).then(
      ({ stdout }) => stdout,
      (error) => `${error.stdout}${error.stderr}`,
    );
    return new Values().match(expected, printed) ? undefined : printed;
  }

  dispose(): void {
    rmSync(this.#home, { recursive: true, force: true });
  }
}
