/**
 * The clocks that commands see. A transaction happens at one moment, so they stand still while its
 * replies are written, and only then: other connections are served between its steps.
 */
import type { Clocks, Steps } from "../../../kv/index.ts";
import type { Gateway } from "../../gateway.ts";

export class CommandTime {
  readonly #gateway: Pick<Gateway, "clocks">;
  #held: Clocks | undefined;

  constructor(gateway: Pick<Gateway, "clocks">) {
    this.#gateway = gateway;
  }

  get clocks(): Clocks {
    return this.#held ?? this.#gateway.clocks;
  }

  hold<Result>(work: () => Result, moment: Clocks = this.#now()): Result {
    const before = this.#held;
    this.#held = moment;
    try {
      return work();
    } finally {
      this.#held = before;
    }
  }

  /** Each step sees the moment of the first one. */
  *holdDuring(steps: Steps): Steps {
    const moment = this.#now();
    const next = (): ReturnType<Steps["next"]> => steps.next();
    for (let step = this.hold(next, moment); step.done !== true; step = this.hold(next, moment)) {
      yield step.value;
    }
  }

  #now(): Clocks {
    const { clusterTime, wallTimeMs } = this.#gateway.clocks;
    return { clusterTime, wallTimeMs };
  }
}
