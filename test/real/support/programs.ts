/** Finds out whether a program that a test needs is installed. */
import { spawnSync } from "node:child_process";

export function canRun(...[command = "", ...words]: readonly string[]): boolean {
  return spawnSync(command, words).status === 0;
}

/** For the option `skip` of a test. */
export function skipWithoutProgram(program: string): string | false {
  return canRun(program, "--version") ? false : `needs ${program}`;
}
