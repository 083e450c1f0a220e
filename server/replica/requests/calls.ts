/**
 * Calls: commands that the leader executes itself, such as scripts. It runs them on its newest
 * state, and logs only their effects, on the condition that what they read is unchanged.
 *
 * - Pending calls run as one batch and see each other's writes. The next batch waits until this one
 *   is applied, so no call reads speculative state.
 * - After a conflict, the effects are not applied, and the calls run again. For that second
 *   attempt, other writes are held until the whole log is applied, so no further conflict is
 *   possible.
 * - A call that needs more than a few milliseconds is aborted without effect, and is queued with
 *   the long commands (long-commands.ts). It then runs alone, as long work.
 * - Other commands that need the whole log applied wait in the same queue, so that no kind starves:
 *   those for dry-runs.ts, and those that may lack room beside a cache.
 */

import { assert } from "../../../raft/index.ts";
import type { LongWork } from "../long-work/long-work.ts";
import type { WriteOutcome } from "../outcome.ts";
import type { ResultRoom } from "./result-room.ts";
import type { DerivedWaiter, LoggedOrigin, Waiter } from "./waiter.ts";
import type { Waiting, WaitingList } from "./waiting-list.ts";

/** What some calls did on a state that has not changed yet. */
export interface CallsRun<Result> {
  /** The positions of the calls that ran. The others have to run another time. */
  readonly ran: readonly number[];
  /** The positions of the calls that did nothing, and must wait for evictions (evictions.ts). */
  readonly held?: readonly number[];
  /** The effects. Undefined if the calls neither changed nor saw anything. */
  readonly command: Uint8Array | undefined;
  /**
   * Returns the answers of the calls that ran, for the result of `command`; undefined if nothing
   * was done because something had changed.
   */
  answers(result: Result | undefined): readonly Result[] | undefined;
  /**
   * Returns what the log carries beside the effects for the call at this position of `ran`, for
   * `executionOf`. Undefined if the call has no effects, so that its origin may repeat it.
   */
  loggedReplyOf(position: number): string | undefined;
  /** Called instead of `answers` if the outcome of `command` is unknown. */
  onUnknown?(): void;
}

/** What an applied command has done for a forwarded write. */
export type Execution<Result> =
  | { readonly kind: "applied"; readonly result: Result }
  /** Nothing. The leader may try again. */
  | { readonly kind: "none" }
  /** The write was executed, but this node does not have its whole result. */
  | { readonly kind: "unanswered" };

export interface Call {
  readonly command: Uint8Array;
  /** The log carries the reply of a forwarded call that has effects. */
  readonly isForwarded: boolean;
}

export interface CallRunner<Result> {
  /** Long work that has to be done before calls can run; undefined once it is done. */
  readonly load?: (() => void) | undefined;
  isCall(command: Uint8Array): boolean;
  /**
   * Runs the first call, and others that can share a command with it. `isAlone`: everything before
   * the effects is applied. If it is needed and missing, the result is "alone". It is "long" if
   * the first call has to run again with `isLong`. `roomBytes` limits an answer (result-room.ts).
   */
  run(
    calls: readonly Call[],
    isAlone: boolean,
    isLong?: boolean,
    roomBytes?: number,
  ): CallsRun<Result> | "alone" | "long";
  /** Called at the origin of a call, with its logged reply and the result of its effects. */
  executionOf(reply: string, result: Result): Execution<Result>;
}

/** The effects of some calls, to be appended, and what then happens. */
export interface Effects<Result> {
  readonly command: Uint8Array;
  readonly isLong: boolean;
  readonly waiter: DerivedWaiter<Result>;
}

interface Deps<Result> {
  readonly waiting: WaitingList<Result>;
  readonly runner: CallRunner<Result> | undefined;
  readonly longWork: Pick<LongWork, "attempt">;
  readonly room: Pick<ResultRoom, "bytes">;
  readonly answer: (waiter: Waiter<Result>, outcome: WriteOutcome<Result>) => void;
  /** Gets a call that is long work. */
  readonly defer: (command: Uint8Array, waiter: Waiter<Result>) => void;
  /** Gets a call that must wait for evictions. */
  readonly hold: (call: Waiting<Result>) => void;
  readonly askTurn: () => void;
}

/** More than this would not fit into one command. */
const TOGETHER_MAX = 1_024;

export class Calls<Result> {
  readonly #deps: Deps<Result>;
  readonly #waiting: WaitingList<Result>;
  /** The calls whose effects are not applied yet. */
  #running: readonly Waiting<Result>[] | undefined;
  /** The next calls need the state after everything in the log. */
  #needsAlone = false;

  constructor(deps: Deps<Result>) {
    this.#deps = deps;
    this.#waiting = deps.waiting;
  }

  /** Other writes have to wait until the next calls have run. */
  get needsAlone(): boolean {
    return this.#needsAlone && this.#running === undefined && this.#waiting.size > 0;
  }

  isCall(command: Uint8Array): boolean {
    return this.#deps.runner?.isCall(command) === true;
  }

  /** The calls that wait now run before it. */
  addLong({ command, waiter }: Waiting<Result>): void {
    this.#waiting.add(command, waiter, "long", Number.POSITIVE_INFINITY);
  }

  get hasLong(): boolean {
    return (
      this.#running?.[0]?.needs === "long" ||
      this.#waiting.writes.some(({ needs }) => needs === "long")
    );
  }

  /**
   * Runs the waiting calls, unless they have to wait, or another command is first.
   * Those that do not fit run in a later turn, also if these had no effects, so that heartbeats are
   * sent in between. `isAlone`: all writes that the leader has accepted are applied.
   */
  run(isAlone: boolean, areQuotasKnown = true): Effects<Result> | "dry-run" | "room" | undefined {
    const [next] = this.#waiting.writes;
    if (this.#running !== undefined || next === undefined) return undefined;
    const { needs } = next;
    const isCall = needs === undefined || needs === "long";
    const load = isCall ? this.#deps.runner?.load : undefined;
    if (load !== undefined && !this.#deps.longWork.attempt(load)) return undefined;
    this.#needsAlone ||= needs !== undefined || !areQuotasKnown;
    if (this.#needsAlone && !isAlone) return undefined;
    if (!isCall) return needs;
    if (needs === undefined) {
      const short = this.#waiting.writes.filter((one) => one.needs === undefined);
      return this.#run(short.slice(0, TOGETHER_MAX), isAlone, false);
    }
    let effects: Effects<Result> | undefined;
    this.#deps.longWork.attempt(() => {
      effects = this.#run([next], true, true);
    });
    return effects;
  }

  #run(
    first: readonly Waiting<Result>[],
    isAlone: boolean,
    isLong: boolean,
  ): Effects<Result> | undefined {
    const { runner, room, defer, askTurn } = this.#deps;
    assert(runner !== undefined, "only a runner takes a command for a call");
    const run = runner.run(
      first.map(({ command, waiter }) => ({
        command,
        isForwarded: waiter.kind === "forwarded",
      })),
      isAlone,
      isLong,
      room.bytes,
    );
    this.#needsAlone = run === "alone";
    if (run === "alone") return undefined;
    if (run === "long") {
      for (const call of this.#waiting.take((one) => one === first[0]))
        defer(call.command, call.waiter);
      askTurn();
      return undefined;
    }
    const calls = run.ran.flatMap((at) => first[at] ?? []);
    const held = run.held?.flatMap((at) => first[at] ?? []) ?? [];
    const gone = new Set(calls.concat(held));
    this.#waiting.take((call) => gone.has(call));
    for (const call of held) this.#deps.hold(call);
    if (run.command !== undefined) return this.#effects(run.command, run, calls);
    if (this.#waiting.size > 0) this.#deps.askTurn();
    this.#settle(calls, run.answers(undefined) ?? []);
    return undefined;
  }

  /** Offers each command with this need, in their order. Those that `tries` declines stay. */
  offer(
    need: "dry-run" | "room",
    tries: (write: Waiting<Result>) => boolean,
  ): readonly Waiting<Result>[] {
    this.#needsAlone = false;
    const taken = this.#waiting.take((write) => write.needs === need && tries(write));
    if (this.#waiting.size > 0) this.#deps.askTurn();
    return taken;
  }

  #effects(
    command: Uint8Array,
    run: CallsRun<Result>,
    calls: readonly Waiting<Result>[],
  ): Effects<Result> {
    this.#running = calls;
    const done = (outcome: WriteOutcome<Result>): void => {
      this.#running = undefined;
      if (this.#waiting.size > 0) this.#deps.askTurn();
      if (outcome.kind === "unknown") run.onUnknown?.();
      if (outcome.kind !== "applied") {
        for (const { waiter } of calls) this.#deps.answer(waiter, outcome);
        return;
      }
      const results = run.answers(outcome.result);
      this.#needsAlone = results === undefined;
      if (results !== undefined) this.#settle(calls, results);
      else this.#waiting.putBack(calls);
    };
    const origins: LoggedOrigin[] = [];
    calls.forEach(({ waiter }, position) => {
      if (waiter.kind !== "forwarded") return;
      const reply = run.loggedReplyOf(position);
      if (reply !== undefined) origins.push({ waiter, reply });
    });
    const isLong = calls[0]?.needs === "long";
    return { command, isLong, waiter: { kind: "derived", origins, done } };
  }

  #settle(calls: readonly Waiting<Result>[], results: readonly Result[]): void {
    for (const [at, { waiter }] of calls.entries()) {
      const result = results[at];
      if (result !== undefined) this.#deps.answer(waiter, { kind: "applied", result });
    }
  }
}
