/** Pauses of commands that run until they are interrupted. */
import { onAbort } from "../transport/aborts.ts";
import type { Context } from "./context.ts";

/** Resolves after the pause, or at once if the command must end. */
export function isStoppedWithin({ ports, signal }: Context, pauseMs: number): Promise<boolean> {
  // The signal fires only once, and may have done so before.
  if (signal?.aborted === true) return Promise.resolve(true);
  return new Promise((resolve) => {
    const cancel = ports.clock.after(Math.max(0, pauseMs), () => {
      ignore();
      resolve(false);
    });
    const ignore = onAbort(signal, () => {
      cancel();
      resolve(true);
    });
  });
}
