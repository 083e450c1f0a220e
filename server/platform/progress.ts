/**
 * Shows that this thread does the work of a node while its event loop is held. Every loop that can
 * run for long reports its steps here, and the replica then vouches for the node to its peers
 * (server/replica/long-work/own-work.ts). The state is that of the thread, like the event loop.
 */

/** Listeners read the clock, which costs more than most steps. */
const STEPS_PER_CALL = 32;

/** `isPausing`: no step may follow for a while. `isLarge`: the last step copies many bytes. */
export type ProgressListener = (isPausing?: boolean, isLarge?: boolean) => void;

const listeners = new Set<ProgressListener>();
let stepsLeft = STEPS_PER_CALL;

/** Reports one record, word or message. Slower work counts as several steps. */
export function progressed(steps = 1): void {
  stepsLeft -= steps;
  if (stepsLeft > 0) return;
  stepsLeft = STEPS_PER_CALL;
  for (const listener of listeners) listener(false, steps >= STEPS_PER_CALL);
}

/** Reports that a stretch without steps begins, such as a collection of garbage. */
export function pausing(): void {
  for (const listener of listeners) listener(true);
}

/** Returns the steps that stand for copying so many bytes. */
export function stepsFor(bytes: number): number {
  return 1 + (bytes >>> 14);
}

/**
 * `listener` runs in the middle of the work, so it must not touch the state machine. Returns a
 * function that removes it.
 */
export function onProgress(listener: ProgressListener): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
}
