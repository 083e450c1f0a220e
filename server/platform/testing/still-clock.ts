/** A clock whose timers are real, but whose time only moves when a test changes `nowMs`. */
import { SystemClock } from "../clock.ts";

export class StillClock extends SystemClock {
  nowMs = 0;

  override now(): number {
    return this.nowMs;
  }
}
