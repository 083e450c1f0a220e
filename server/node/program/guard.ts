/**
 * Ends what runs under a lock when `raft-kv lock` itself is killed, and cannot. It is a shell that
 * reads the program's process id, and then waits for another line or for the end of its input; only
 * Linux tells it whom to end.
 */
import { spawn } from "node:child_process";
import { processStatOf } from "./processes.ts";

/** Finds the same processes as family.ts. */
const SCRIPT = `
read -r program && read -r _ && exit
setting=$1 session=$2 family=" $program "
for signal in TERM KILL; do
  known=$family family=" " before=
  for file in $(grep -lsF -e "$setting" /proc/[0-9]*/environ); do
    folder=\${file%/environ}
    tr '\\0' '\\n' < "$file" | grep -qxF -e "$setting" && known="$known\${folder#/proc/} "
  done
  while [ "$family" != "$before" ]; do
    before=$family
    for file in /proc/[0-9]*/stat; do
      read -r line < "$file" || continue
      set -- \${line%% *} \${line##*) }
      pid=$1 parent=$3
      [ "$5" = "$session" ] || [ "$5" = "$program" ] || continue
      case $family in *" $pid "*) continue ;; *" $parent "*) known="$known$pid " ;; esac
      case $known in *" $pid "*) family="$family$pid " ;; esac
    done
  done
  kill -s "$signal" $family
  sleep 2
done`;

export interface Guard {
  /** Before this call, the guard finds the program only by its environment, in this session. */
  watch(program: number): void;
  cancel(): void;
}

const NO_GUARD: Guard = { watch: () => {}, cancel: () => {} };

/**
 * Must be called before the program starts, since this process may be killed at any time. `setting`
 * is an environment variable that only the processes of the program have.
 */
export function startGuard(setting: string): Guard {
  const session = processStatOf(process.pid)?.session;
  if (session === undefined) return NO_GUARD;
  // It has its own session, so it survives whatever ends this process.
  const shell = spawn("sh", ["-c", SCRIPT, "sh", setting, String(session)], {
    detached: true,
    stdio: ["pipe", "ignore", "ignore"],
    env: { PATH: process.env["PATH"] },
  });
  // Without a shell, there is no guard.
  shell.on("error", () => undefined);
  if (shell.pid === undefined) return NO_GUARD;
  shell.stdin.on("error", () => undefined);
  shell.unref();
  return {
    watch: (program) => void shell.stdin.write(`${program}\n`),
    // Two lines, because the program may not have started.
    cancel: () => void shell.stdin.end("\n\n"),
  };
}
