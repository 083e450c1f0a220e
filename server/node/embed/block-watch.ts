/**
 * Notices when this process does nothing else for too long, and where. A node shares its thread
 * with the program around it: while a handler computes, no heartbeat leaves, and the others elect
 * another leader.
 *
 * A second thread watches, since the first one is busy just then. It stops it for a moment to read
 * its stack, as a debugger does.
 */
import { url as debuggerUrl } from "node:inspector";
import type { Clock } from "../../../raft/index.ts";
import { onProgress } from "../../platform/progress.ts";
import { startThread } from "../../platform/thread.ts";

export interface Block {
  readonly durationMs: number;
  /** The stack after `limitMs`, innermost call first. */
  readonly stack: string;
}

const BEAT_MS = 20;

/** Returns a function that stops the watch. `tell` is called once the thread is free again. */
export function watchForBlocks(
  clock: Clock,
  limitMs: number,
  tell: (block: Block) => void,
  failed: (error: Error) => void,
): () => void {
  // A breakpoint would look like a blocked thread, and only one debugger can be connected.
  if (debuggerUrl() !== undefined) return () => {};
  const beats = new Int32Array(new SharedArrayBuffer(4));
  const worker = startThread(observe, { workerData: { beats, limitMs } }, failed);
  if (worker === undefined) return () => {};
  // A listener would keep the process alive again.
  worker.on("message", tell).unref();
  const beat = (): void => void Atomics.add(beats, 0, 1);
  const timer = clock.every(BEAT_MS, beat);
  // The node vouches for its own work.
  const unsubscribe = onProgress(beat);
  return () => {
    timer.cancel();
    unsubscribe();
    void worker.terminate();
  };
}

/** Runs in the other thread as text, so it cannot use anything else in this file. */
function observe(load: NodeJS.Require): void {
  const threads: typeof import("node:worker_threads") = load("node:worker_threads");
  const inspector: typeof import("node:inspector") = load("node:inspector");
  const { beats, limitMs }: { beats: Int32Array; limitMs: number } = threads.workerData;
  let seen = 0;
  let sinceMs = performance.now();
  let stack: string | undefined;
  setInterval(() => {
    const nowMs = performance.now();
    const beat = Atomics.load(beats, 0);
    if (beat !== seen || beat === 0) {
      if (stack !== undefined) {
        threads.parentPort?.postMessage({ durationMs: Math.round(nowMs - sinceMs), stack });
      }
      seen = beat;
      sinceMs = nowMs;
      stack = undefined;
    } else if (stack === undefined && nowMs - sinceMs >= limitMs) {
      stack = "";
      readStack();
    }
  }, 10);

  function readStack(): void {
    const session = new inspector.Session();
    const files = new Map<string, string>();
    session.connectToMainThread();
    session.on("Debugger.scriptParsed", ({ params }) => files.set(params.scriptId, params.url));
    session.on("Debugger.paused", ({ params }) => {
      stack = params.callFrames
        .map(({ functionName, location: { scriptId, lineNumber } }) => {
          const place = `${files.get(scriptId)}:${lineNumber + 1}`;
          return `    at ${functionName || "<anonymous>"} (${place})`;
        })
        .join("\n");
      session.post("Debugger.resume");
      session.disconnect();
    });
    session.post("Debugger.enable", () => session.post("Debugger.pause"));
  }
}
