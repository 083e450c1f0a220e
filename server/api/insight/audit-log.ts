/**
 * Appends the lines of the audit log to a file. Requests never wait for it: if the file cannot keep
 * up, lines are dropped, and a line says how many.
 */
import type { Clock, Timer } from "../../../raft/index.ts";
import { wallTimeMs } from "../../platform/clock.ts";
import type { Logger } from "../../platform/logger.ts";
import { type Append, appenderFor } from "./audit-target.ts";
import { RateLimitedWarning } from "./rate-limited-warning.ts";

const BATCH_MS = 20;
const WAITING_BYTES_MAX = 16 * 1024 * 1024;
/** Fits into the time for a stop, also after the ports have used all of their grace. */
const CLOSE_MS = 1_000;

export class AuditLog {
  /** The lines that were lost since the process started. */
  dropped = 0;
  readonly #append: Append;
  readonly #clock: Pick<Clock, "after">;
  readonly #warning: RateLimitedWarning;
  #text = "";
  #lines = 0;
  /** The dropped lines that the file tells of. */
  #told = 0;
  /** A write that failed may have left a part of a line. */
  #separator = "";
  #timer: Timer | undefined;
  #writing = Promise.resolve();

  /**
   * Throws if the file cannot be written, so that no node runs without the log that it should have.
   */
  constructor(path: string, clock: Pick<Clock, "after" | "now">, log: Pick<Logger, "warn">) {
    try {
      this.#append = appenderFor(path);
    } catch (cause) {
      throw new Error(`cannot write the file of --audit-log: ${messageOf(cause)}`, { cause });
    }
    this.#clock = clock;
    this.#warning = new RateLimitedWarning(clock, log, "lines of the audit log are lost");
  }

  add(entry: object): void {
    if (this.#text.length > WAITING_BYTES_MAX) {
      this.#drop(1, "the file is written too slowly");
      return;
    }
    this.#text += lineOf(entry);
    this.#lines += 1;
    this.#timer ??= this.#clock.after(BATCH_MS, () => void this.flush());
  }

  /** Resolves when all lines so far are written or lost. */
  flush(): Promise<void> {
    this.#writing = this.#writing.then(() => this.#write());
    return this.#writing;
  }

  /** Like `flush`, but gives up on a reader that is stuck. */
  close(): Promise<void> {
    return new Promise((resolve) => {
      const patience = this.#clock.after(CLOSE_MS, () => {
        this.#warning.warn({ reason: "the node stops before the file has taken all lines" });
        resolve();
      });
      void this.flush().then(() => {
        patience.cancel();
        resolve();
      });
    });
  }

  async #write(): Promise<void> {
    const text = this.#text;
    const lines = this.#lines;
    const dropped = this.dropped - this.#told;
    this.#timer?.cancel();
    this.#text = "";
    this.#lines = 0;
    this.#timer = undefined;
    if (lines + dropped === 0) return;
    const gap =
      dropped === 0 ? "" : lineOf({ time: new Date(wallTimeMs()).toISOString(), dropped });
    try {
      await this.#append(this.#separator + text + gap);
      this.#told += dropped;
      this.#separator = "";
    } catch (error) {
      this.#separator = "\n";
      this.#drop(lines, messageOf(error));
    }
  }

  #drop(lines: number, reason: string): void {
    this.dropped += lines;
    this.#warning.warn({ reason });
  }
}

/**
 * Only printable ASCII remains, since some readers and terminals take other characters for line
 * ends.
 */
function lineOf(entry: object): string {
  const escaped = (unit: string): string =>
    `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return `${JSON.stringify(entry).replace(/[^ -~]/g, escaped)}\n`;
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
