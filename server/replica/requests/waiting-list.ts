/**
 * A list in which writes wait before they are proposed, in order of arrival. Its rules say for how
 * long, and why a write is refused otherwise. A write is in one list at most, and has done nothing.
 */
import type { Clock, MonotonicMs } from "../../../raft/index.ts";
import type { Refusal } from "../outcome.ts";
import type { Waiter } from "./waiter.ts";

export interface Waiting<Result> {
  readonly command: Uint8Array;
  readonly waiter: Waiter<Result>;
  readonly patientUntilMs: MonotonicMs;
  /** Why a write among the calls (calls.ts) needs the state after everything in the log. */
  readonly needs?: "dry-run" | "room" | "long" | undefined;
}

export interface WaitingDeps<Result> {
  readonly requestClock: Pick<Clock, "now">;
  readonly askTurn: () => void;
  readonly refuse: (waiter: Waiter<Result>, reason: Refusal) => void;
}

interface Rules {
  readonly patienceMs: number;
  readonly whenLate: Refusal;
  /** An empty list has room for any write. */
  readonly room?: { readonly bytesMax: number; readonly whenFull: Refusal };
}

export class WaitingList<Result> {
  readonly #deps: WaitingDeps<Result>;
  readonly #rules: Rules;
  #writes: Waiting<Result>[] = [];
  #bytes = 0;

  constructor(deps: WaitingDeps<Result>, rules: Rules) {
    this.#deps = deps;
    this.#rules = rules;
  }

  get writes(): readonly Waiting<Result>[] {
    return this.#writes;
  }

  get size(): number {
    return this.#writes.length;
  }

  /** The deadline of a write that is added now. */
  get patientUntilMs(): MonotonicMs {
    return this.#deps.requestClock.now() + this.#rules.patienceMs;
  }

  add(
    command: Uint8Array,
    waiter: Waiter<Result>,
    needs?: Waiting<Result>["needs"],
    patientUntilMs = this.patientUntilMs,
  ): void {
    const { room } = this.#rules;
    if (room !== undefined && this.#bytes > 0 && this.#bytes + command.length > room.bytesMax) {
      this.#deps.refuse(waiter, room.whenFull);
      return;
    }
    this.#writes.push({ command, waiter, patientUntilMs, needs });
    this.#bytes += command.length;
    this.#deps.askTurn();
  }

  /** Returns taken writes to the front. Late ones are refused, since a tick may miss them. */
  putBack(writes: readonly Waiting<Result>[]): void {
    this.#writes = [...writes, ...this.#writes];
    for (const { command } of writes) this.#bytes += command.length;
    this.refuseLate(this.#deps.requestClock.now());
    this.#deps.askTurn();
  }

  /** Offers each write in turn, and removes and returns those that are meant; by default all. */
  take(isMeant?: (write: Waiting<Result>) => boolean): readonly Waiting<Result>[] {
    const taken: Waiting<Result>[] = [];
    const kept: Waiting<Result>[] = [];
    for (const write of this.#writes) (isMeant?.(write) === false ? kept : taken).push(write);
    this.#writes = kept;
    for (const { command } of taken) this.#bytes -= command.length;
    return taken;
  }

  refuseLate(nowMs: MonotonicMs): void {
    if (this.#writes.length === 0) return;
    for (const { waiter } of this.take(({ patientUntilMs }) => patientUntilMs <= nowMs)) {
      this.#deps.refuse(waiter, this.#rules.whenLate);
    }
  }
}
