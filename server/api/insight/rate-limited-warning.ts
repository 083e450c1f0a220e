/**
 * Limits how often a frequent warning is logged: at once, and then with the number of suppressed
 * ones.
 */
import type { Clock } from "../../../raft/index.ts";
import type { EventCode } from "../../platform/event-code.ts";
import type { LogFields, Logger } from "../../platform/logger.ts";

const APART_MS = 10_000;

export class RateLimitedWarning {
  readonly #clock: Pick<Clock, "now">;
  readonly #log: Pick<Logger, "warn">;
  readonly #event: EventCode;
  readonly #message: string;
  #saidMs = Number.NEGATIVE_INFINITY;
  #unsaid = 0;

  constructor(
    clock: Pick<Clock, "now">,
    log: Pick<Logger, "warn">,
    event: EventCode,
    message: string,
  ) {
    this.#clock = clock;
    this.#log = log;
    this.#event = event;
    this.#message = message;
  }

  warn(fields: LogFields): void {
    const nowMs = this.#clock.now();
    if (nowMs - this.#saidMs < APART_MS) {
      this.#unsaid++;
      return;
    }
    const before = this.#unsaid === 0 ? {} : { timesBefore: this.#unsaid };
    this.#log.warn({ event: this.#event, ...fields, ...before }, this.#message);
    this.#saidMs = nowMs;
    this.#unsaid = 0;
  }
}
