/**
 * Logs when a quota's warning limit is exceeded, and when it is not any more. The log does not
 * contain the prefix: `raft-kv quota` shows it to admins.
 */
import { isWarned, type Used } from "../../kv/index.ts";
import type { Logger } from "../../platform/logger.ts";

export class QuotaWatch {
  readonly #log: Pick<Logger, "info" | "warn">;
  #warned = 0;

  constructor(log: Pick<Logger, "info" | "warn">) {
    this.#log = log;
  }

  /** Returns the number of exceeded warning limits. */
  look(quotas: readonly Used[]): number {
    const warned = quotas.filter(isWarned).length;
    const fields = { quotas: warned };
    if (warned > this.#warned) {
      this.#log.warn(
        { event: "quota-warned", ...fields },
        "the warning limit of a quota is exceeded",
      );
    } else if (warned < this.#warned) {
      this.#log.info(
        { event: "quota-fits", ...fields },
        "the warning limit of a quota is no longer exceeded",
      );
    }
    this.#warned = warned;
    return warned;
  }
}
