/** Below feature level 6, the log predicts the cost of a command instead of counting it. */

import { Meter } from "../dry-run/meter.ts";

/** Counts no work. Its `guard` is never used, so it stops no command. */
export class IdleMeter extends Meter {
  constructor() {
    super({ elementsMax: Number.POSITIVE_INFINITY, bytesMax: Number.POSITIVE_INFINITY }, "script");
  }

  override spend(): void {}

  override hold(): void {}
}
