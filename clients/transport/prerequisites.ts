/**
 * Facts about the cluster that a client confirms before it relies on them, such as the indexes of a
 * collection. Concurrent calls share one read, which belongs to none of them.
 *
 * Invariant: the read is a first read, so later writes cannot overtake those that wait for it. Only
 * a confirmation is remembered: after a refusal, the next call asks again.
 */
import type { ClientClock } from "../clock.ts";
import { TimeoutError } from "../errors.ts";
import type { FirstReads } from "./first-reads.ts";
import type { Operation } from "./operation.ts";

export interface Prerequisite {
  /** The same for all objects that state the same fact. */
  readonly id: string;
  /** The name of the read in traces. */
  readonly name: string;
  readonly path: string;
  /** Throws unless the answer confirms the fact. Returns for how many milliseconds it does. */
  confirm(body: unknown): number;
}

interface Check {
  readonly need: Prerequisite;
  /** Stays undefined if the read has timed out, or the runtime has dropped it. */
  end?: "confirmed" | { readonly error: unknown };
}

interface Parts {
  readonly clock: ClientClock;
  readonly firstReads: FirstReads;
  begin(): Operation;
  read(need: Prerequisite, operation: Operation): Promise<unknown>;
}

export class Prerequisites {
  readonly #parts: Parts;
  readonly #confirmedUntilMs = new Map<string, number>();
  readonly #underWay = new Map<string, Check>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Returns the checks of the unconfirmed facts. They have ended once the first reads have. */
  begin(needs: readonly Prerequisite[]): readonly Check[] {
    const nowMs = this.#parts.clock.now();
    return needs
      .filter(({ id }) => nowMs >= (this.#confirmedUntilMs.get(id) ?? -Infinity))
      .map((need) => this.#underWay.get(need.id) ?? this.#check(need));
  }

  /** Rejects if a fact does not hold, or if the operation ends before that is known. */
  async meet(needs: readonly Prerequisite[], operation: Operation): Promise<void> {
    for (let open = this.begin(needs); open.length > 0; open = this.begin(undecided(open)))
      await this.#parts.firstReads.passed(operation);
  }

  /** For a client that has learned of a change. */
  forget(): void {
    this.#confirmedUntilMs.clear();
  }

  #check(need: Prerequisite): Check {
    const { clock, firstReads, begin, read } = this.#parts;
    const check: Check = { need };
    const operation = begin();
    const run = async (): Promise<void> => {
      try {
        const forMs = need.confirm(await read(need, operation));
        this.#confirmedUntilMs.set(need.id, clock.now() + forMs);
        check.end = "confirmed";
      } catch (error) {
        // A waiting call may have time for another read.
        if (!(error instanceof TimeoutError)) check.end = { error };
      }
    };
    this.#underWay.set(need.id, check);
    void firstReads.run(run, operation, () => this.#underWay.delete(need.id));
    return check;
  }
}

/** Throws if a fact does not hold. Returns those that need another read. */
export function undecided(checks: readonly Check[]): readonly Prerequisite[] {
  for (const { end } of checks) if (typeof end === "object") throw end.error;
  return checks.filter(({ end }) => end === undefined).map(({ need }) => need);
}
