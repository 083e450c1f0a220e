/**
 * Adds only one listener to each AbortSignal, however many calls share it. A signal searches all
 * its listeners whenever one is added or removed, and ten thousand of them look like a leak.
 */
interface Waiting {
  readonly runs: Set<() => void>;
  readonly fire: () => void;
}

const waitingFor = new WeakMap<AbortSignal, Waiting>();

/** Calls `run` once when the signal fires. Returns a function that cancels this. */
export function onAbort(signal: AbortSignal | undefined, run: () => void): () => void {
  if (signal === undefined) return () => {};
  const { runs, fire } = waitingFor.get(signal) ?? listen(signal);
  runs.add(run);
  return () => {
    if (!runs.delete(run) || runs.size > 0) return;
    // A timeout signal with a listener stays in memory until its time is over.
    signal.removeEventListener("abort", fire);
    waitingFor.delete(signal);
  };
}

/** Settles like `work`, or rejects with `errorOf()` if the signal fires in the meantime. */
export function unlessAborted<Result>(
  signal: AbortSignal | undefined,
  work: () => Promise<Result>,
  errorOf: () => unknown,
): Promise<Result> {
  return new Promise((resolve, reject) => {
    const ignore = onAbort(signal, () => reject(errorOf()));
    work().finally(ignore).then(resolve, reject);
  });
}

function listen(signal: AbortSignal): Waiting {
  const runs = new Set<() => void>();
  const fire = () => {
    for (const run of runs) run();
  };
  const waiting = { runs, fire };
  waitingFor.set(signal, waiting);
  signal.addEventListener("abort", fire, { once: true });
  return waiting;
}
