/** Keeps a stream open only while the page is visible, so that hidden tabs cost nothing. */
import { after } from "./clock.ts";

/**
 * A browser opens at most six connections to a node for all its tabs, so hidden tabs close theirs.
 */
const UNSEEN_MS = 10_000;

/** The position of a stream, from which it continues. */
export interface Place {
  /** The last received revision, or an empty text. */
  last: string;
}

/** Ends `run` when the page has been hidden for a while, and later continues from its position. */
export function streamWhileSeen(
  run: (signal: AbortSignal, place: Place) => Promise<void>,
): () => void {
  const place = { last: "" };
  let controller = new AbortController();
  let cancel = (): void => {};
  const changed = (): void => {
    cancel();
    if (document.hidden) cancel = after(UNSEEN_MS, () => controller.abort());
    else if (controller.signal.aborted) {
      controller = new AbortController();
      void run(controller.signal, place);
    }
  };
  document.addEventListener("visibilitychange", changed);
  void run(controller.signal, place);
  changed();
  return () => {
    document.removeEventListener("visibilitychange", changed);
    cancel();
    controller.abort();
  };
}
