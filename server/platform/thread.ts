/**
 * Starts the helper threads of a node. A node also works without them, so a thread that cannot
 * start, or that ends with an error, is reported and never ends the process.
 */
import { Worker, type WorkerOptions } from "node:worker_threads";

/**
 * `run` is sent as text, so it cannot use anything else in its file. Returns undefined, after
 * calling `failed`, if the system allows no more threads. The thread keeps no process alive.
 */
export function startThread(
  run: (load: NodeJS.Require) => void,
  options: Pick<WorkerOptions, "env" | "resourceLimits" | "workerData">,
  failed: (error: Error) => void,
): Worker | undefined {
  // Some compilers wrap functions in a helper, which does not exist in the worker.
  const code = `const __name = (value) => value; (${run.toString()})(require);`;
  try {
    // The program's own flags might transform the code, or load the whole program again.
    const worker = new Worker(code, { ...options, eval: true, execArgv: [] });
    worker.on("error", failed).unref();
    return worker;
  } catch (error) {
    failed(new Error(`cannot start a thread: ${error instanceof Error ? error.message : error}`));
    return undefined;
  }
}
