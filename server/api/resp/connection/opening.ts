/**
 * Lets commands wait that need a feature level while there is none yet. In a new cluster, the
 * members first tell one another what they support, and a node that has just started reads the
 * level from its log. Both take less than a second.
 */

import type { Clock, Timer } from "../../../../raft/index.ts";
import { featuresAt } from "../../../platform/features.ts";
import type { NodeGateway } from "../../gateway.ts";

const PATIENCE_MS = 3_000;

export class FirstLevelWait {
  readonly #gateway: Pick<NodeGateway, "onAdvance" | "reader">;
  readonly #clock: Pick<Clock, "after">;
  readonly #waiting = new Set<() => void>();
  #timer: Timer | undefined;
  #isHooked = false;
  /** Once this has taken too long, nothing waits any more: a member may be missing for days. */
  #isLate = false;

  constructor(gateway: Pick<NodeGateway, "onAdvance" | "reader">, clock: Pick<Clock, "after">) {
    this.#gateway = gateway;
    this.#clock = clock;
  }

  /** Returns false if the command must not wait. Otherwise, `again` is called once. */
  wait(again: () => void): boolean {
    if (this.#isLate || this.#hasLevel) return false;
    if (!this.#isHooked) {
      this.#gateway.onAdvance(() => {
        if (this.#waiting.size > 0 && this.#hasLevel) this.#end();
      });
    }
    this.#isHooked = true;
    this.#timer ??= this.#clock.after(PATIENCE_MS, () => {
      this.#isLate = true;
      this.#end();
    });
    this.#waiting.add(again);
    return true;
  }

  get #hasLevel(): boolean {
    return featuresAt(this.#gateway.reader.featureLevel).hasLevel;
  }

  #end(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const again of waiting) again();
  }
}
