/**
 * Linearizable reads without log entries (thesis 6.4), on the leader and on followers.
 *
 * `LeaderReads`: reads wait for the next round of heartbeats. If a quorum acknowledges the round,
 * the node still led when the round began, so every read registered before may be served at the
 * commit index of that moment. Round numbers increase with every broadcast and never repeat within
 * a term, so a late answer to an old round confirms nothing new.
 *
 * `FollowerReads`: a follower collects its reads and sends one request to the leader for all of
 * them. Request ids increase and never repeat, and a read is settled only by an answer to a request
 * that was sent after the read was registered.
 *
 * Neither class sends messages, counts quorums or uses a clock.
 */
import { assert } from "./assert.ts";
import type { LogIndex, MonotonicMs, NodeId } from "./types.ts";

/** A read of this node (NO_NODE) or of a follower, which chose `context`. */
export interface LeaderRead {
  readonly from: NodeId;
  readonly context: number;
}

export interface ConfirmedRead extends LeaderRead {
  readonly index: LogIndex;
}

interface ReadBatch {
  readonly round: number;
  readonly index: LogIndex;
  readonly reads: readonly LeaderRead[];
}

interface SentRound {
  readonly round: number;
  readonly sentMs: MonotonicMs;
}

export class LeaderReads {
  #gathering: LeaderRead[] = [];
  #batches: ReadBatch[] = [];
  /** Rounds that no quorum has acknowledged yet, for the lease. */
  #sent: SentRound[] = [];
  #newestRound = 0;
  #leaseFromMs: MonotonicMs | undefined;
  #isLeaseGivenUp = false;

  /** The newest round that was sent. */
  get newestRound(): number {
    return this.#newestRound;
  }

  get areWaiting(): boolean {
    return this.#gathering.length > 0 || this.#batches.length > 0;
  }

  /** Whether no quorum has acknowledged the newest round yet. */
  get isRoundOpen(): boolean {
    return this.#sent.length > 0;
  }

  /** Whether reads wait that are not covered by a round in progress. */
  get isRoundDue(): boolean {
    return this.#gathering.length > 0 && this.#batches.length === 0;
  }

  /** When the newest round that a quorum acknowledged was sent; undefined if there is no lease. */
  get leaseFromMs(): MonotonicMs | undefined {
    return this.#isLeaseGivenUp ? undefined : this.#leaseFromMs;
  }

  register(read: LeaderRead): void {
    // A newer request of a follower includes the reads of its older ones.
    if (read.from !== 0) {
      const at = this.#gathering.findIndex((other) => other.from === read.from);
      if (at >= 0) this.#gathering.splice(at, 1);
    }
    this.#gathering.push(read);
  }

  /**
   * Starts a round of heartbeats and returns its number. The waiting reads join it if `commitIndex`
   * is given, which requires a committed entry of the leader's own term: before that, the commit
   * index may lag behind what an earlier leader acknowledged (thesis 6.4, step 1).
   */
  startRound(now: MonotonicMs, commitIndex: LogIndex | undefined): number {
    this.#newestRound += 1;
    this.#sent.push({ round: this.#newestRound, sentMs: now });
    if (commitIndex !== undefined && this.#gathering.length > 0) {
      const reads = this.#gathering;
      this.#gathering = [];
      this.#batches.push({ round: this.#newestRound, index: commitIndex, reads });
    }
    return this.#newestRound;
  }

  /** A quorum acknowledged `round`, and with it all earlier rounds. */
  confirm(round: number): readonly ConfirmedRead[] {
    assert(round <= this.#newestRound, "only rounds that were sent are acknowledged");
    while ((this.#sent[0]?.round ?? Number.POSITIVE_INFINITY) <= round) {
      this.#leaseFromMs = this.#sent.shift()?.sentMs;
    }
    const confirmed: ConfirmedRead[] = [];
    while ((this.#batches[0]?.round ?? Number.POSITIVE_INFINITY) <= round) {
      const batch = this.#batches.shift();
      // Spreading the read would cost a microsecond.
      for (const { from, context } of batch?.reads ?? []) {
        confirmed.push({ from, context, index: batch?.index ?? 0 });
      }
    }
    return confirmed;
  }

  /**
   * A leadership transfer began, so the next leader may be elected at any moment (thesis 6.4.1).
   */
  giveUpLease(): void {
    this.#isLeaseGivenUp = true;
  }

  /** Removes and returns all unconfirmed reads, in their order. */
  drain(): readonly LeaderRead[] {
    const drained = [...this.#batches.flatMap((batch) => batch.reads), ...this.#gathering];
    this.#batches = [];
    this.#gathering = [];
    return drained;
  }
}

interface FollowerRead {
  readonly context: number;
  /** The first request that covers this read. */
  readonly coveredBy: number;
  readonly isBackground: boolean;
}

export class FollowerReads {
  #reads: FollowerRead[] = [];
  #nextRequest: number;
  /**
   * Answers to earlier requests are ignored, because they were sent to another leader or in another
   * term.
   */
  #firstValid: number;
  #answeredThrough: number;
  #unansweredMs = 0;

  /** `firstRequest` differs between processes of the same node. */
  constructor(firstRequest: number) {
    this.#nextRequest = firstRequest;
    this.#firstValid = firstRequest;
    this.#answeredThrough = firstRequest - 1;
  }

  /** Whether reads wait and no request is in progress. */
  get isRequestDue(): boolean {
    return this.#reads.length > 0 && this.#answeredThrough === this.#nextRequest - 1;
  }

  /** No read waits for the request of a background read, although a late answer still counts. */
  register(context: number, isBackground = false): void {
    if (this.#reads.length === 1 && this.#reads[0]?.isBackground === true) {
      this.#answeredThrough = this.#nextRequest - 1;
    }
    this.#reads.push({ context, coveredBy: this.#nextRequest, isBackground });
  }

  /** Starts a request for all registered reads and returns its id. */
  startRequest(): number {
    this.#unansweredMs = 0;
    const request = this.#nextRequest;
    this.#nextRequest += 1;
    return request;
  }

  /** Advances time. An unanswered request counts as lost after `patienceMs`. */
  tick(tickMs: number, patienceMs: number): void {
    if (this.#answeredThrough === this.#nextRequest - 1) return;
    this.#unansweredMs += tickMs;
    if (this.#unansweredMs >= patienceMs) this.#answeredThrough = this.#nextRequest - 1;
  }

  /** The leader answered `request`. Returns the contexts of the settled reads. */
  answered(request: number): readonly number[] {
    if (request < this.#firstValid || request >= this.#nextRequest) return [];
    if (request > this.#answeredThrough) this.#answeredThrough = request;
    const settled = this.#reads.filter((read) => read.coveredBy <= request);
    this.#reads = this.#reads.filter((read) => read.coveredBy > request);
    return settled.map((read) => read.context);
  }

  /**
   * Leader or term changed, so the requests will not be answered. Returns the contexts of all
   * waiting reads.
   */
  drain(): readonly number[] {
    const drained = this.#reads.map((read) => read.context);
    this.#reads = [];
    this.#firstValid = this.#nextRequest;
    this.#answeredThrough = this.#nextRequest - 1;
    return drained;
  }
}
