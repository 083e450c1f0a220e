/**
 * Locks a directory with flock(2), which holds across all namespaces of a Linux machine and leaves
 * no file. Node.js lacks the call, so the program `flock` makes it on a descriptor of this process.
 * The lock outlives that program, and ends when the descriptor is closed.
 */
import { spawnSync } from "node:child_process";
import { closeSync, openSync } from "node:fs";

type Outcome = "held" | "busy" | "unavailable";

/** The program never waits for the lock, so only one that hangs takes this long. */
const TIMEOUT_MS = 10_000;

export class Flock {
  readonly #directory: string;
  #descriptor: number | undefined;

  constructor(directory: string) {
    this.#directory = directory;
  }

  get isHeld(): boolean {
    return this.#descriptor !== undefined;
  }

  take(): Outcome {
    if (process.platform !== "linux") return "unavailable";
    this.#descriptor ??= openSync(this.#directory, "r");
    let outcome = flock(this.#descriptor);
    // A sandbox or a file system may grant every lock, so a second one must be refused.
    const second = openSync(this.#directory, "r");
    if (outcome === "held" && flock(second) !== "busy") outcome = "unavailable";
    closeSync(second);
    if (outcome !== "held") this.release();
    return outcome;
  }

  release(): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }
}

function flock(descriptor: number): Outcome {
  try {
    const { status, stderr } = spawnSync("flock", ["-xn", "3"], {
      stdio: ["ignore", "ignore", "pipe", descriptor],
      // The loader would complain of a missing LD_PRELOAD on standard error.
      env: { PATH: process.env["PATH"] },
      timeout: TIMEOUT_MS,
      killSignal: "SIGKILL",
    });
    if (status === 0) return "held";
    // BusyBox exits with 1 after any error, but is silent only about a conflict.
    return status === 1 && stderr.length === 0 ? "busy" : "unavailable";
  } catch {
    // The permission model of Node.js throws, whereas other failures to start have no status.
    return "unavailable";
  }
}
