/**
 * Runs a program for `raft-kv lock` on the same terminal while the lock is held. Handles its
 * signals and its exit code, and makes sure that none of its processes is left afterwards.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { isatty } from "node:tty";
import { Family } from "./family.ts";
import { type Guard, startGuard } from "./guard.ts";
import { processStatOf } from "./processes.ts";

/** The exit code of shells if the program does not exist. */
const NOT_FOUND = 127;
const SIGNALLED = 128;

const PASSED_ON = ["SIGINT", "SIGTERM", "SIGHUP", "SIGQUIT", "SIGUSR1", "SIGUSR2"] as const;
/**
 * A shell handles these only when its current command has ended, so they go to all processes, as
 * from a terminal.
 */
const FROM_KEYS: ReadonlySet<string> = new Set(["SIGINT", "SIGQUIT"]);
/** A program may use these for another purpose than to end. */
const HARMLESS: ReadonlySet<string> = new Set(["SIGHUP", "SIGUSR1", "SIGUSR2"]);

/** Resolves with the exit code of the program. `signal` ends it in any case. */
export async function runProgram(
  words: readonly string[],
  env: Readonly<Record<string, string>>,
  signal: AbortSignal,
): Promise<number> {
  const guard = startGuard(settingOf(env));
  // Without a listener, a signal during the start would end this process and not the program. With
  // one, Node.js keeps the signal for a later turn, in which the signal is passed on.
  const keep = (): void => {};
  for (const name of PASSED_ON) process.on(name, keep);
  try {
    return await supervise(words, env, signal, guard);
  } finally {
    guard.cancel();
    for (const name of PASSED_ON) process.off(name, keep);
  }
}

/** Returns the variable by which the processes of the program are found, as `NAME=VALUE`. */
function settingOf(env: Readonly<Record<string, string>>): string {
  return Object.entries(env).map((pair) => pair.join("="))[0] ?? "";
}

async function supervise(
  [program = "", ...args]: readonly string[],
  env: Readonly<Record<string, string>>,
  signal: AbortSignal,
  guard: Guard,
): Promise<number> {
  const child = spawn(program, args, { stdio: "inherit", env: { ...process.env, ...env } });
  if (child.pid === undefined) {
    const [error] = await once(child, "error");
    process.stderr.write(`raft-kv: ${error.message}\n`);
    return NOT_FOUND;
  }
  guard.watch(child.pid);
  const family = new Family(child.pid, settingOf(env));
  let isTold = false;
  const pass = (name: NodeJS.Signals): void => {
    isTold ||= !HARMLESS.has(name);
    // If the signal ends the program, nothing links it to children that cleared their environment.
    family.look();
    if (!FROM_KEYS.has(name)) child.kill(name);
    // The terminal has sent the signal to all of them, and a second one often means "at once".
    else if (!isOnTerminal()) family.tell(name);
  };
  const lose = (): void => {
    isTold = true;
    void family.end();
  };
  for (const name of PASSED_ON) process.on(name, pass);
  signal.addEventListener("abort", lose);
  if (signal.aborted) lose();
  try {
    await once(child, "close");
    const { exitCode: code, signalCode: name } = child;
    const exitCode = code ?? SIGNALLED + (name === null ? 0 : constants.signals[name]);
    // If a user has ended the program, all its processes end.
    if (isTold || exitCode > SIGNALLED) await family.end();
    else await family.hangUp();
    return exitCode;
  } finally {
    for (const name of PASSED_ON) process.off(name, pass);
    signal.removeEventListener("abort", lose);
  }
}

/** Whether this process gets the input of the terminal. */
function isOnTerminal(): boolean {
  const stat = processStatOf(process.pid);
  return stat === undefined ? isatty(0) : stat.foreground === stat.group;
}
