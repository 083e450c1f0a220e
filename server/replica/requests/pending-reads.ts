/**
 * Manages reads until they are granted. Reads are collected during a turn or while there is no
 * leader, confirmed together by one read index, and held until the state machine has applied it. A
 * read with a revision may also wait for the writes that lead to it, such as that of a program that
 * waits for the next change.
 *
 * Invariant: a read joins a context before that context is passed to `readIndex`, never later,
 * because the confirmation must be newer than the read (thesis 6.4).
 */
import type { Clock, LogIndex } from "../../../raft/index.ts";
import { SHARES_MS } from "../../platform/loop-shares.ts";
import type { ReadOutcome } from "../outcome.ts";
import { SlidingWindow } from "./sliding-window.ts";

export interface GatheredRead {
  readonly done: (outcome: ReadOutcome) => void;
  readonly minRevision: number;
  readonly deadlineMs: number;
  /** Until then, the read may wait for a leader. */
  readonly patientUntilMs: number;
  /** Whether this node may grant it although another node leads. */
  readonly forward: boolean;
  /** Until then, the read may wait for writes that lead to `minRevision`; undefined: not at all. */
  readonly writesUntilMs?: number | undefined;
}

interface Batch {
  readonly reads: readonly GatheredRead[];
  readonly deadlineMs: number;
}

interface Unapplied {
  readonly index: LogIndex;
  readonly batch: Batch;
  readonly used: Confirmation;
}

interface Unwritten {
  readonly read: GatheredRead;
  readonly untilMs: number;
  readonly used: Confirmation;
}

/** The progress of the state machine. */
export interface Applied {
  readonly index: LogIndex;
  readonly revision: number;
}

type Confirmation = "read-index" | "lease";

const TIMED_OUT = { kind: "refused", reason: "timeout", leader: undefined } as const;
const BEYOND = { kind: "refused", reason: "beyond", leader: undefined } as const;
const BEHIND = { kind: "refused", reason: "behind", leader: undefined } as const;

/**
 * The maximum number of reads that wait for a write, because each keeps a connection. By default,
 * one address gets fewer HTTP connections than this.
 */
export const UNWRITTEN_MAX = 512;
/** A revision further ahead belongs to another cluster, so no read waits for it. */
export const REVISIONS_AHEAD_MAX = 10_000;
/** How long the reads of a turn may keep the node from heartbeats. The rest wait for the next. */
export const TURN_MS_MAX = SHARES_MS.reads;

export class PendingReads {
  readonly #clock: Pick<Clock, "now">;
  readonly #askTurn: () => void;
  /** The time that the reads of this turn have taken. */
  #usedMs = 0;
  #gathering: GatheredRead[] = [];
  /** Reads that wait for a quorum, by read context. The oldest has the earliest deadline. */
  readonly #unconfirmed = new SlidingWindow<Batch>();
  /** Reads that are confirmed at an index that is not applied yet, or left from a full turn. */
  #unapplied: Unapplied[] = [];
  /** Reads that are confirmed and applied, but whose revision is not written yet. */
  #unwritten: Unwritten[] = [];
  #nextContext = 1;

  constructor(clock: Pick<Clock, "now">, askTurn: () => void) {
    this.#clock = clock;
    this.#askTurn = askTurn;
  }

  /** The number of reads without an answer. */
  get size(): number {
    return this.underWay + this.#unwritten.length;
  }

  /** The number without those that wait for a write, which may take long. */
  get underWay(): number {
    let size = this.#gathering.length;
    this.#unconfirmed.forEach((_, { reads }) => {
      size += reads.length;
    });
    for (const { batch } of this.#unapplied) size += batch.reads.length;
    return size;
  }

  get hasGathered(): boolean {
    return this.#gathering.length > 0;
  }

  startTurn(now: Applied): void {
    this.#usedMs = 0;
    this.#grantApplied(now);
  }

  gather(read: GatheredRead): void {
    this.#gathering.push(read);
  }

  /** Closes the current batch under a new context. */
  startBatch(): number {
    const reads = this.#gathering;
    this.#gathering = [];
    const context = this.#nextContext++;
    // All reads have the same timeout, so the last deadline is that of the batch.
    const deadlineMs = reads[reads.length - 1]?.deadlineMs ?? 0;
    this.#unconfirmed.add(context, { reads, deadlineMs });
    return context;
  }

  /** Called when a quorum or the lease has confirmed that `index` can be read. */
  confirmed(context: number, index: LogIndex, now: Applied, used: Confirmation): void {
    const batch = this.#unconfirmed.take(context);
    if (batch === undefined) return;
    if (index <= now.index) this.#grant(batch, now.revision, used);
    else this.#unapplied.push({ index, batch, used });
  }

  refused(context: number, outcome: ReadOutcome): void {
    for (const read of this.#unconfirmed.take(context)?.reads ?? []) read.done(outcome);
  }

  /**
   * Called when nobody will confirm this context. Patient reads return to the queue, before later
   * ones.
   */
  leaderLost(context: number, nowMs: number, refusal: ReadOutcome): void {
    const reads = this.#unconfirmed.take(context)?.reads ?? [];
    const patient = reads.filter(({ patientUntilMs }) => patientUntilMs > nowMs);
    this.#gathering = [...patient, ...this.#gathering];
    for (const read of reads) if (read.patientUntilMs <= nowMs) read.done(refusal);
  }

  /** Refuses reads whose time limit has passed without a leader. */
  expireGathered(nowMs: number, refusal: ReadOutcome): void {
    this.#refuseGathered(({ patientUntilMs }) => patientUntilMs <= nowMs, refusal);
  }

  /** Refuses reads whose deadline has passed while the leader held them. */
  expireHeld(nowMs: number, refusal: ReadOutcome): void {
    this.#refuseGathered(({ deadlineMs }) => deadlineMs <= nowMs, refusal);
  }

  /** Refuses the reads that only the leader may answer, because this node does not lead. */
  sendOn(refusal: ReadOutcome): void {
    this.#refuseGathered(({ forward }) => !forward, refusal);
  }

  #refuseGathered(isMeant: (read: GatheredRead) => boolean, refusal: ReadOutcome): void {
    const refused = this.#gathering.filter(isMeant);
    if (refused.length === 0) return;
    this.#gathering = this.#gathering.filter((read) => !isMeant(read));
    for (const read of refused) read.done(refusal);
  }

  applied(now: Applied): void {
    this.#grantApplied(now);
    this.#grantWritten(now.revision);
  }

  #grantApplied({ index: appliedIndex, revision }: Applied): void {
    if (this.#unapplied.length === 0) return;
    const ready = this.#unapplied.filter((waiting) => waiting.index <= appliedIndex);
    if (ready.length === 0) return;
    this.#unapplied = this.#unapplied.filter((waiting) => waiting.index > appliedIndex);
    for (const { batch, used } of ready) this.#grant(batch, revision, used);
  }

  /** Everything applied since the confirmation is newer, so the read may include it. */
  #grantWritten(revision: number): void {
    if (this.#unwritten.length === 0) return;
    const written = this.#takeUnwritten(({ read }) => read.minRevision <= revision);
    for (const { read, used } of written) read.done({ kind: "granted", used });
  }

  #takeUnwritten(isMeant: (waiting: Unwritten) => boolean): readonly Unwritten[] {
    const taken = this.#unwritten.filter(isMeant);
    if (taken.length > 0) this.#unwritten = this.#unwritten.filter((each) => !isMeant(each));
    return taken;
  }

  /** This node is about to stop, and only answers requests that can end soon. */
  refuseUnwritten(refusal: ReadOutcome): void {
    for (const { read } of this.#takeUnwritten(() => true)) read.done(refusal);
  }

  expire(nowMs: number): void {
    let { oldest } = this.#unconfirmed;
    while (oldest !== undefined && oldest.value.deadlineMs <= nowMs) {
      this.refused(oldest.key, TIMED_OUT);
      oldest = this.#unconfirmed.oldest;
    }
    const late = this.#unapplied.filter(({ batch }) => batch.deadlineMs <= nowMs);
    if (late.length > 0) {
      this.#unapplied = this.#unapplied.filter(({ batch }) => batch.deadlineMs > nowMs);
      for (const { batch } of late) for (const read of batch.reads) read.done(TIMED_OUT);
    }
    for (const { read } of this.#takeUnwritten(({ untilMs }) => untilMs <= nowMs)) {
      read.done(BEHIND);
    }
  }

  /** Called when the process ends. */
  abandon(outcome: ReadOutcome): void {
    const reads = [...this.#gathering, ...this.#unapplied.flatMap(({ batch }) => batch.reads)];
    this.#gathering = [];
    this.#unapplied = [];
    this.#unconfirmed.forEach((context) => {
      this.refused(context, outcome);
    });
    for (const read of reads) read.done(outcome);
    this.refuseUnwritten(outcome);
  }

  /** Every revision that was visible before a read began is within its read index. */
  #grant(batch: Batch, revision: number, used: Confirmation): void {
    const sinceMs = this.#clock.now() - this.#usedMs;
    for (const [at, read] of batch.reads.entries()) {
      if (this.#usedMs > TURN_MS_MAX) {
        // Nothing but their turn is missing, so they do not time out.
        const rest = { reads: batch.reads.slice(at), deadlineMs: Number.POSITIVE_INFINITY };
        this.#unapplied.push({ index: 0, batch: rest, used });
        this.#askTurn();
        return;
      }
      if (read.minRevision <= revision) read.done({ kind: "granted", used });
      else this.#awaitWrites(read, revision, used);
      this.#usedMs = this.#clock.now() - sinceMs;
    }
  }

  #awaitWrites(read: GatheredRead, revision: number, used: Confirmation): void {
    const { writesUntilMs: untilMs, minRevision, done } = read;
    if (untilMs === undefined || minRevision - revision > REVISIONS_AHEAD_MAX) done(BEYOND);
    else if (this.#unwritten.length >= UNWRITTEN_MAX) done(BEHIND);
    else this.#unwritten.push({ read, untilMs, used });
  }
}
