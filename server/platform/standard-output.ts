/**
 * Writes lines to standard output without blocking the process. If the reader has stopped, the disk
 * is full or the terminal was closed, lines are lost.
 *
 * - One write is in progress at a time. Lines that arrive meanwhile wait, up to a limit; further
 *   lines are lost. A caller of `deliver` limits its own lines, and learns whether they arrived.
 * - At the end of the process, the waiting lines are written, for half a second at most.
 *
 * It relies on Node.js, which makes pipes and terminals non-blocking when `process.stdout` is first
 * accessed: a write to a full one fails with EAGAIN instead of waiting.
 */
import * as nodeFs from "node:fs";
import { whileAlive } from "./clock.ts";

/** Accepts complete lines, including the newline. */
export interface LogSink {
  write(line: string): void;
}

/** The system calls, which tests replace. */
export interface OutputCalls {
  write(
    descriptor: number,
    bytes: Uint8Array,
    done: (error: NodeJS.ErrnoException | null, written: number) => void,
  ): void;
  writeSync(descriptor: number, bytes: Uint8Array): number;
  /** Calls `run` later, but does not keep the process running until then. */
  later(delayMs: number, run: () => void): void;
  /** Blocks the process. */
  pause(delayMs: number): void;
}

interface StandardOutput extends LogSink, Pick<LineOutput, "deliver"> {
  readonly isTerminal: boolean;
}

interface Delivery {
  resolve(): void;
  reject(error: Error): void;
}

export const STANDARD_OUTPUT = 1;
const WAITING_CHARACTERS_MAX = 1024 * 1024;
/** The pause begins short, because even a quick reader finds a pipe full during a large write. */
const RETRY_MS_MIN = 1;
const RETRY_MS_MAX = 100;
const LAST_RETRY_MS = 10;
const LAST_RETRIES = 40;
const THREAD_PATIENCE_MS = 100;

const NODE_CALLS: OutputCalls = {
  write: (descriptor, bytes, done) => nodeFs.write(descriptor, bytes, done),
  writeSync: (descriptor, bytes) => nodeFs.writeSync(descriptor, bytes),
  later: whileAlive,
  pause: (delayMs) => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, delayMs),
};

let opened: LineOutput | undefined;

/** Returns the only writer to standard output: two would mix their lines. */
export function standardOutput(): StandardOutput {
  const isTerminal = process.stdout.isTTY === true;
  if (opened === undefined) {
    const output = new LineOutput(STANDARD_OUTPUT);
    process.on("exit", () => output.finish());
    opened = output;
  }
  const output = opened;
  return {
    isTerminal,
    write: (line) => output.write(line),
    deliver: (lines) => output.deliver(lines),
  };
}

export class LineOutput implements LogSink {
  readonly #descriptor: number;
  readonly #calls: OutputCalls;
  #waiting: string[] = [];
  #waitingCharacters = 0;
  #waitingDeliveries: Delivery[] = [];
  /** Bytes taken from `#waiting` that are not written yet. */
  #rest: Uint8Array = new Uint8Array(0);
  #restDeliveries: Delivery[] = [];
  #retryMs: number = RETRY_MS_MIN;
  #state: "idle" | "writing" | "pausing" | "gone" = "idle";

  constructor(descriptor: number, calls: OutputCalls = NODE_CALLS) {
    this.#descriptor = descriptor;
    this.#calls = calls;
  }

  write(line: string): void {
    if (this.#state === "gone") return;
    if (this.#waitingCharacters + line.length > WAITING_CHARACTERS_MAX) return;
    this.#waiting.push(line);
    this.#waitingCharacters += line.length;
    if (this.#state === "idle") this.#next();
  }

  /** Resolves when the lines are written, and rejects if any may be lost. */
  deliver(lines: string): Promise<void> {
    if (this.#state === "gone") return Promise.reject(new Error("the output is closed"));
    return new Promise((resolve, reject) => {
      this.#waiting.push(lines);
      this.#waitingDeliveries.push({ resolve, reject });
      if (this.#state === "idle") this.#next();
    });
  }

  /** Writes the waiting lines synchronously, and accepts no more. */
  finish(): void {
    if (this.#state === "gone") return;
    if (this.#state === "writing") this.#leaveWriteToThread();
    this.#take();
    for (let retries = 0; this.#rest.length > 0 && retries < LAST_RETRIES; ) {
      try {
        const written = this.#calls.writeSync(this.#descriptor, this.#rest);
        this.#rest = this.#rest.subarray(written);
      } catch (error) {
        if (!isBusy(error)) break;
        retries += 1;
        this.#calls.pause(LAST_RETRY_MS);
      }
    }
    this.#state = "gone";
  }

  /**
   * A write in progress is completed by its own thread, which may not have been scheduled yet. Its
   * callback will never run, so a pause is the only way to keep later lines from overtaking it.
   */
  #leaveWriteToThread(): void {
    this.#rest = new Uint8Array(0);
    if (this.#waiting.length > 0) this.#calls.pause(THREAD_PATIENCE_MS);
  }

  #next(): void {
    if (this.#rest.length === 0) {
      for (const { resolve } of this.#restDeliveries.splice(0)) resolve();
      this.#take();
    }
    if (this.#rest.length === 0) {
      this.#state = "idle";
      return;
    }
    this.#state = "writing";
    this.#calls.write(this.#descriptor, this.#rest, (error, written) => {
      if (this.#state === "gone") return;
      if (error === null) {
        this.#rest = this.#rest.subarray(written);
        this.#retryMs = RETRY_MS_MIN;
        this.#next();
      } else if (isBusy(error)) {
        this.#pause();
      } else if (isGone(error)) {
        this.#state = "gone";
        this.#take();
        this.#loseRest(error);
      } else {
        // The disk is full now, but may have space for the next lines.
        this.#loseRest(error);
        this.#next();
      }
    });
  }

  #pause(): void {
    this.#state = "pausing";
    this.#calls.later(this.#retryMs, () => {
      if (this.#state === "pausing") this.#next();
    });
    this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MS_MAX);
  }

  #loseRest(error: Error): void {
    this.#rest = new Uint8Array(0);
    for (const { reject } of this.#restDeliveries.splice(0)) reject(error);
  }

  #take(): void {
    if (this.#waiting.length === 0) return;
    const lines = Buffer.from(this.#waiting.join(""));
    this.#rest = this.#rest.length === 0 ? lines : Buffer.concat([this.#rest, lines]);
    this.#waiting = [];
    this.#waitingCharacters = 0;
    this.#restDeliveries.push(...this.#waitingDeliveries.splice(0));
  }
}

function isBusy(error: unknown): boolean {
  return codeOf(error) === "EAGAIN";
}

/** Whether the reader has ended, or the terminal was closed. */
function isGone(error: unknown): boolean {
  return ["EPIPE", "EIO", "EBADF"].includes(codeOf(error));
}

function codeOf(error: unknown): string {
  return String(Object(error).code ?? "");
}
