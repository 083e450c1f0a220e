/**
 * Counts requests, their durations and their errors. There is one meter for each command that a
 * protocol has, whatever keys and names its clients send.
 */
import type { Protocol } from "../../../clients/contract.ts";
import { Histogram } from "./histogram.ts";

/** Why a request failed, in the same words for all protocols. */
export type Failure =
  | "unauthenticated"
  | "forbidden"
  /** By a limit of its token or of the port. */
  | "limited"
  /** The state, a quota or the disk. */
  | "full"
  /** The cluster could not answer. A write may have been applied. */
  | "unavailable"
  /** Anything else, such as a wrong argument or an error in a script. */
  | "invalid";

/** What a command does with the data of users. */
export type Effect = "read" | "write" | "none";

export class Meter {
  readonly protocol: Protocol;
  readonly command: string;
  readonly effect: Effect;
  count = 0;
  readonly seconds = new Histogram();
  readonly failures = new Map<Failure, number>();
  /** Only for HTTP: the answers by the first digit of their status. */
  readonly byClass = new Float64Array(6);

  constructor(protocol: Protocol, command: string, effect: Effect) {
    this.protocol = protocol;
    this.command = command;
    this.effect = effect;
  }

  get errors(): number {
    return [...this.failures.values()].reduce((sum, count) => sum + count, 0);
  }
}

export class Meters {
  readonly #byName = new Map<string, Meter>();

  /** Callers keep the meter, so that a request needs no look-up here. */
  named(protocol: Protocol, command: string, effect: Effect): Meter {
    const name = `${protocol} ${command}`;
    const meter = this.#byName.get(name) ?? new Meter(protocol, command, effect);
    this.#byName.set(name, meter);
    return meter;
  }

  /** Returns those of one protocol, or all. */
  of(protocol?: Protocol): readonly Meter[] {
    return [...this.#byName.values()].filter(
      (meter) => meter.protocol === (protocol ?? meter.protocol),
    );
  }
}
