/**
 * Collects garbage when the process nears its memory. V8 looks at its heap alone, which may be half
 * empty while data, garbage and dead buffers together fill the container.
 */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { Clock } from "../../raft/index.ts";

const MIB = 1024 * 1024;
/** What the largest request may need at once. */
const RESERVE_BYTES = 224 * MIB;
/** Less growth since the last collection is not worth another one. */
const GROWTH_BYTES = 24 * MIB;
const LOOK_MS = 100;
/** Collections get a tenth of the time at most. */
const PAUSE_TIMES = 9;

export interface GarbageParts {
  readonly clock: Pick<Clock, "after" | "now">;
  readonly memoryBytes: number;
  readonly residentBytes: () => number;
  readonly collect: () => void;
}

/** Returns a function that ends it. */
export function collectNearLimit(parts: GarbageParts): () => void {
  const { clock, memoryBytes, residentBytes, collect } = parts;
  let leastBytes = 0;
  const look = (): void => {
    const [bytes, sinceMs] = [residentBytes(), clock.now()];
    leastBytes = Math.min(leastBytes, bytes);
    if (bytes > Math.max(memoryBytes - RESERVE_BYTES, leastBytes + GROWTH_BYTES)) {
      collect();
      leastBytes = bytes;
    }
    timer = clock.after(Math.max(LOOK_MS, PAUSE_TIMES * (clock.now() - sinceMs)), look);
  };
  let timer = clock.after(LOOK_MS, look);
  return () => timer.cancel();
}

let collector: (() => void) | undefined;

/** Sets the flag only when it is needed, since Node.js then stops using its precompiled modules. */
export function collectGarbage(): void {
  if (collector === undefined) {
    setFlagsFromString("--expose-gc");
    collector = runInNewContext("gc");
  }
  collector?.();
}
