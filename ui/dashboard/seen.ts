/** Keeps a stream open only while the page is visible, so that hidden tabs cost nothing. */
import { after } from "./clock.ts";

/**
 * A browser opens at most six connections to a node for all its tabs, so hidden tabs close theirs.
 */
const UNSEEN_MS = 10_000;

/** Ends `run` when the page has been hidden for a while, and later runs it again. */
export function streamWhileSeen(run: (signal: AbortSignal) => Promise<void>): () => void {
  let controller = new AbortController();
  let cancel = (): void => {};
  const changed = (): void => {
    cancel();
    if (document.hidden) cancel = after(UNSEEN_MS, () => controller.abort());
    else if (controller.signal.aborted) {
      controller = new AbortController();
      void run(controller.signal);
    }
  };
  document.addEventListener("visibilitychange", changed);
  void run(controller.signal);
  changed();
  return () => {
    document.removeEventListener("visibilitychange", changed);
    cancel();
    controller.abort();
  };
}
