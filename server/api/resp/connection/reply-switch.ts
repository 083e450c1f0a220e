/** The mode of CLIENT REPLY. Unwanted replies are created but not sent. */
import type { ReplyMode } from "./session.ts";

export class ReplySwitch {
  mode: ReplyMode = "on";
  /** The number of runs until `skip` ends: the current one, and one with the next command. */
  #skipsLeft = 0;

  set(mode: ReplyMode): void {
    this.mode = mode;
    this.#skipsLeft = mode === "skip" ? 2 : 0;
  }

  /** A run has been answered in the mode `skip`. */
  skipped(): void {
    this.#skipsLeft -= 1;
    if (this.#skipsLeft === 0) this.mode = "on";
  }
}
