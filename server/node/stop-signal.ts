/**
 * The signals that ask a process to stop. A terminal sends SIGHUP when it is closed. Without a
 * terminal, the process ignores SIGHUP itself: logrotate sends that signal, and `nohup` does not
 * keep it away, because Node.js resets what `nohup` has set.
 */
const SIGNALS = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/**
 * Calls `run` for each of them until the function it returns is called. With `alwaysHangsUp`,
 * SIGHUP also counts without a terminal.
 */
export function onStopSignal(run: (signal: string) => void, alwaysHangsUp = false): () => void {
  const hangsUp = alwaysHangsUp || process.stdout.isTTY === true;
  const heard = (signal: string): void => {
    if (signal !== "SIGHUP" || hangsUp) run(signal);
  };
  for (const signal of SIGNALS) process.on(signal, heard);
  return () => {
    for (const signal of SIGNALS) process.off(signal, heard);
  };
}

/** What a shell reports for a process that the signal has ended. */
const EXIT_CODES = { SIGINT: 130, SIGTERM: 143 } as const;

/**
 * The kernel gives process 1 of a container no default action for a signal. This supplies that
 * action for a signal that the running command does not listen for.
 */
export function exitAsProcessOne(): void {
  if (process.pid !== 1) return;
  for (const [signal, code] of Object.entries(EXIT_CODES)) {
    process.on(signal, () => {
      if (process.listenerCount(signal) === 1 + cleanupListenerCount()) process.exit(code);
    });
  }
}

/** proper-lockfile listens through signal-exit, which only cleans up, and counts its copies. */
function cleanupListenerCount(): number {
  return Reflect.get(process, "__signal_exit_emitter__")?.count ?? 0;
}
