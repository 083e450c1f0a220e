/**
 * Ends a replica: normally in order, after it has transferred leadership, answered the pending
 * requests, replaced damaged files and prepared the next start, or at once if its state differs
 * from the majority's.
 */

import type { Divergence } from "./health/state-guard.ts";
import type { Loop } from "./loop.ts";
import type { CalledBack } from "./members/recall.ts";
import type { ReplicaOptions } from "./options.ts";
import type { Parts } from "./parts.ts";

/** How long a departing leader looks for a successor while it still serves clients. */
export const LEAVING_ELECTION_TIMEOUTS = 2;
/** The longest pause of the grace period. Supervisors commonly kill a process after 30 s. */
const PAUSE_MS_MAX = 20_000;
/** How long a stop saves the state at most, as a part of its grace period. */
const SAVING_MS_MAX = 3_000;
/** How long a stop lets the writes that wait for their turn go on. */
const DRAIN_MS_MAX = 3_000;
const STOPPING_DAMAGED =
  "stopping with damaged files: keep the data directory as it is, and start the same version again";

export class Ending<Result> {
  readonly #options: ReplicaOptions<Result>;
  readonly #parts: Parts<Result>;
  readonly #loop: Loop<Result>;
  /** Callbacks for the time when storage and network are closed; undefined afterwards. */
  #waiting: (() => void)[] | undefined = [];
  #skippedBeforeMs: number | undefined;
  /** How long the stop has waited for the replacement of damaged files. */
  #replacingMs = 0;
  #drainingMs = 0;

  constructor(options: ReplicaOptions<Result>, parts: Parts<Result>, loop: Loop<Result>) {
    this.#options = options;
    this.#parts = parts;
    this.#loop = loop;
  }

  get hasBegun(): boolean {
    return this.#parts.requests.service.isLeaving || this.#loop.isClosed;
  }

  /** How long the deadlines of the stop have paused: for long work, a backlog and damaged files. */
  get pausedMs(): number {
    const { skippedMs } = this.#parts.longWork;
    return skippedMs - (this.#skippedBeforeMs ?? skippedMs) + this.#replacingMs + this.#drainingMs;
  }

  /**
   * Transfers leadership, if this member leads. It serves its clients until then, and afterwards
   * names the new leader to them. Calls `done` after the transfer, or if no member can take over.
   * A backlog of writes gets a little longer.
   */
  leave(done: () => void): void {
    const { clock, timing } = this.#options;
    const { node, requests, leaderDuties, longWork } = this.#parts;
    this.#skippedBeforeMs ??= longWork.skippedMs;
    requests.service.leave();
    const endsMs = clock.now() + LEAVING_ELECTION_TIMEOUTS * timing.electionTimeoutMs;
    const begunMs = clock.now();
    const isDraining = (): boolean => {
      if (requests.throttle.size === 0) return false;
      this.#drainingMs = clock.now() - begunMs;
      return this.#drainingMs < DRAIN_MS_MAX;
    };
    const isUnderWay = (): boolean => isHandingOver() || isDraining();
    const isHandingOver = (): boolean => {
      const nowMs = clock.now();
      if (this.#loop.isClosed || nowMs >= endsMs) return false;
      leaderDuties.handOver("stopping", nowMs);
      this.#loop.askTurn();
      return node.isLeaderChanging;
    };
    if (!isUnderWay()) {
      done();
      return;
    }
    const wait = clock.every(timing.tickMs, () => {
      if (isUnderWay()) return;
      wait.cancel();
      done();
    });
  }

  /** Refuses waiting writes, transfers leadership, answers the rest and closes everything. */
  close(graceMs: number, done: () => void): void {
    if (this.#waiting === undefined) done();
    else this.#waiting.push(done);
    const { clock, timing } = this.#options;
    const { requests, stateGuard, leaderDuties } = this.#parts;
    if (requests.service.isStopping || this.#loop.isClosed) return;
    requests.stop();
    const now = (): number => clock.now() - Math.min(this.pausedMs, PAUSE_MS_MAX);
    const endsMs = now() + graceMs;
    const wait = clock.every(timing.tickMs, () => {
      if (this.#isBusy && stateGuard.trust !== "fenced" && now() < endsMs) {
        leaderDuties.handOver("stopping", clock.now());
        this.#loop.askTurn();
        return;
      }
      wait.cancel();
      this.#end(Math.min(SAVING_MS_MAX, endsMs - now()));
    });
  }

  /** Ends at once, because the state of this replica must not be shown any more. */
  fence(divergence: Divergence): void {
    this.#endAtOnce(() => this.#options.onDiverged(divergence));
  }

  /** Ends at once, because nothing more may be stored in this cluster. */
  callBack(call: CalledBack): void {
    this.#endAtOnce(() => this.#options.onCalledBack(call));
  }

  #endAtOnce(then: () => void): void {
    // A replica that is closing already ends at its next tick.
    if (this.#parts.requests.service.isStopping || this.#loop.isClosed) return;
    this.#waiting?.push(then);
    this.#end(undefined);
  }

  get #isBusy(): boolean {
    const { node, requests } = this.#parts;
    const mustHandOver = node.role === "leader" && node.configuration.members.length > 1;
    return mustHandOver || requests.writes.size > 0;
  }

  /** `savingMs` is undefined for an end at once. */
  #end(savingMs: number | undefined): void {
    const { requests, changes, members, stateGuard, nextStart } = this.#parts;
    this.#loop.close();
    requests.abandon(stateGuard.trust === "fenced" ? "fenced" : "stopping");
    changes.abandon();
    members.questions.abandon();
    const { storage, checkpointer, clock } = this.#options;
    const closeStorage = (): void =>
      storage.close(() => {
        const waiting = this.#waiting ?? [];
        this.#waiting = undefined;
        for (const done of waiting) done();
      });
    const prepareStart = (limitMs: number): void => {
      if (checkpointer !== undefined) checkpointer.close(closeStorage);
      else nextStart.stop(this.#loop, limitMs, closeStorage);
    };
    this.#loop.transport.close(() => {
      if (savingMs === undefined || !stateGuard.trustsState) prepareStart(0);
      else {
        const endsMs = clock.now() + savingMs;
        this.#awaitIntactFiles(endsMs, () => prepareStart(endsMs - clock.now()));
      }
    });
  }

  /**
   * Waits until `endsMs` for the check of the files that the start has skipped. If they are
   * damaged, an image or a checkpoint is the only copy of the data, and an upgrade would discard
   * it. So the deadlines pause for a snapshot, which gets one more attempt.
   */
  #awaitIntactFiles(endsMs: number, done: () => void): void {
    const { storage, clock, timing, log } = this.#options;
    const { snapshotter } = this.#parts;
    let hasTried = false;
    const goesOn = (): boolean => {
      if (storage.integrity === "intact" || snapshotter.isInstalling) return false;
      if (storage.integrity === "unchecked") return clock.now() < endsMs;
      if (this.pausedMs >= PAUSE_MS_MAX) return false;
      if (snapshotter.isTaking || !storage.needsSnapshot) return true;
      if (hasTried) return false;
      hasTried = true;
      snapshotter.take(this.#loop.appliedIndex, this.#loop.appliedChecksum, "damaged files");
      return true;
    };
    const look = (): void => {
      const sinceMs = clock.now();
      const isDamaged = storage.integrity === "damaged";
      if (goesOn()) {
        clock.after(timing.tickMs, () => {
          if (isDamaged) this.#replacingMs += clock.now() - sinceMs;
          look();
        });
        return;
      }
      if (isDamaged) log.error({ event: "stopping" }, STOPPING_DAMAGED);
      done();
    };
    look();
  }
}
