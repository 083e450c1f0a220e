/**
 * Handles reads of this node's state machine. All reads of a turn share one read index, and each is
 * granted once the state machine has applied that index.
 *
 * Invariant: every callback is called exactly once, with a true outcome.
 */
import {
  type Clock,
  type LogIndex,
  type MonotonicMs,
  Patience,
  type RaftNode,
  type Ready,
} from "../../../raft/index.ts";
import type { ReadOutcome, ReadRequest } from "../outcome.ts";
import { type Applied, PendingReads } from "./pending-reads.ts";
import type { Service } from "./service.ts";

/** The timeout of the read that tells a node that it has caught up. It doubles with each try. */
const OWN_READ_MS = 1_000;
const OWN_READ_MS_MAX = 16_000;
/** How long a read waits for the writes that lead to its revision. */
const WRITES_WAIT_MS = 5_000;
const GRANTED_STALE = { kind: "granted", used: "stale" } as const;
const GRANTED_PAST = { kind: "granted", used: "past" } as const;

interface Deps {
  readonly node: RaftNode;
  readonly machine: { readonly revision: number };
  readonly clock: Clock;
  /** For timeouts (../long-work/). */
  readonly requestClock: Pick<Clock, "now">;
  readonly requestTimeoutMs: number;
  /** False also while the directory's lock is in doubt, since only a turn confirms that lock. */
  readonly hasLease: () => boolean;
  readonly appliedIndex: LogIndex;
  readonly service: Service;
  /** Whether this leader holds requests after an outage (../wall-clock/). */
  readonly isHolding?: () => boolean;
  /** Asks the loop for a turn. */
  readonly askTurn: () => void;
}

export class Reads {
  readonly #deps: Deps;
  readonly #pending: PendingReads;
  #appliedIndex: LogIndex;
  #isCaughtUp = false;
  #isCatchingUp = false;
  readonly #ownReadTimeout = new Patience(OWN_READ_MS, OWN_READ_MS_MAX);

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#pending = new PendingReads(deps.clock, deps.askTurn);
    this.#appliedIndex = deps.appliedIndex;
  }

  /**
   * Whether a linearizable read of this node itself was granted. Stale reads are only answered
   * afterwards.
   */
  get isCaughtUp(): boolean {
    return this.#isCaughtUp;
  }

  get size(): number {
    return this.#pending.size;
  }

  /** Whether ticks may be rare: reads that wait for a write do not need frequent ones. */
  get isAtRest(): boolean {
    return this.#pending.underWay === 0;
  }

  // ---- From clients ----------------------------------------------------------------------------

  read(request: ReadRequest, done: (outcome: ReadOutcome) => void): void {
    if (request.explain === true) this.#read(request, this.#timed(done));
    else this.#read(request, done);
  }

  #timed(done: (outcome: ReadOutcome) => void): (outcome: ReadOutcome) => void {
    const { clock } = this.#deps;
    const fromMs = clock.now();
    return (outcome) => {
      const waitedMs = clock.now() - fromMs;
      done(outcome.kind === "granted" ? { ...outcome, waitedMs } : outcome);
    };
  }

  #read(request: ReadRequest, done: (outcome: ReadOutcome) => void): void {
    const { node, machine, service } = this.#deps;
    const { consistency, minRevision, forward } = request;
    const isStale = consistency === "stale";
    if (service.distrust === "fenced") done(service.readRefusal("fenced"));
    else if (isStale && !this.#isCaughtUp) done(service.readRefusal("starting"));
    else if (isStale && minRevision <= machine.revision) done(GRANTED_STALE);
    // Applied entries are committed, so the existing revisions are final, whoever leads.
    else if (consistency === "past" && minRevision <= machine.revision) done(GRANTED_PAST);
    else if (forward || node.role === "leader" || node.isLeaderChanging) {
      this.#confirm(request, done);
    } else done(service.readRefusal("not-leader"));
  }

  /**
   * Also used for a stale read with a revision that this node lacks, because the read index brings
   * it.
   */
  #confirm(request: ReadRequest, done: (outcome: ReadOutcome) => void): void {
    const { consistency, minRevision, forward, awaitsWrites = consistency !== "past" } = request;
    const { node, requestClock, requestTimeoutMs, hasLease, service, askTurn } = this.#deps;
    const nowMs = requestClock.now();
    const deadlineMs = nowMs + requestTimeoutMs;
    const patientUntilMs = request.awaitsLeader === true ? deadlineMs : nowMs + service.patienceMs;
    const writesUntilMs = awaitsWrites ? nowMs + WRITES_WAIT_MS : undefined;
    this.#pending.gather({ done, minRevision, patientUntilMs, deadlineMs, forward, writesUntilMs });
    // With a lease, the read is answered in this turn, if the clock was read after the request.
    if (hasLease() && node.role === "leader") this.#startBatch();
    askTurn();
  }

  // ---- From the loop ---------------------------------------------------------------------------

  tick(nowMs: MonotonicMs): void {
    const { node, service } = this.#deps;
    this.#pending.expire(nowMs);
    if (service.isLeaving) this.#pending.refuseUnwritten(service.readRefusal("stopping"));
    if (node.leaderId === 0) {
      this.#pending.expireGathered(nowMs, service.readRefusal("no-leader"));
      this.#sendOn();
    } else if (this.#deps.isHolding?.() === true) {
      this.#pending.expireHeld(nowMs, service.readRefusal("starting"));
    }
    if (this.#mustCatchUp) this.#deps.askTurn();
  }

  startTurn(): void {
    this.#pending.startTurn(this.#applied);
    this.#startBatch();
    if (this.#mustCatchUp) {
      // Has its own round, because its time limit differs from that of a client's read.
      this.#catchUp();
      this.#startBatch();
    }
  }

  /** Called when the state machine has applied everything up to `index`. */
  applied(index: LogIndex): void {
    this.#appliedIndex = index;
    this.#pending.applied(this.#applied);
  }

  ready({ readStates, abortedReads }: Ready): void {
    for (const { context, index } of readStates) {
      this.#pending.confirmed(context, index, this.#applied, "read-index");
    }
    for (const context of abortedReads) this.#leaderLost(context);
  }

  abandon(reason: "stopping" | "fenced"): void {
    this.#pending.abandon(this.#deps.service.readRefusal(reason));
  }

  // ---- Helpers ---------------------------------------------------------------------------------

  #startBatch(): void {
    const { node, clock, isHolding } = this.#deps;
    this.#sendOn();
    if (!this.#pending.hasGathered || node.leaderId === 0 || isHolding?.() === true) return;
    const context = this.#pending.startBatch();
    const requested = node.readIndex(context, clock.now());
    if (requested.kind === "confirmed") {
      this.#pending.confirmed(context, requested.index, this.#applied, "lease");
    } else if (requested.kind === "no-leader") {
      this.#leaderLost(context);
    }
  }

  /** Waits if the new leader will be known shortly. */
  #sendOn(): void {
    const { node, service } = this.#deps;
    if (node.role === "leader" || node.isLeaderChanging) return;
    this.#pending.sendOn(service.readRefusal("not-leader"));
  }

  /** Reads change nothing, so patient ones are simply repeated. */
  #leaderLost(context: number): void {
    const { requestClock, service } = this.#deps;
    this.#pending.leaderLost(context, requestClock.now(), service.readRefusal("no-leader"));
  }

  get #mustCatchUp(): boolean {
    const { node, isHolding } = this.#deps;
    if (this.#isCaughtUp || this.#isCatchingUp) return false;
    return node.leaderId !== 0 && isHolding?.() !== true;
  }

  /**
   * A linearizable read of its own tells a node that it has everything that was committed before.
   */
  #catchUp(): void {
    this.#isCatchingUp = true;
    const nowMs = this.#deps.requestClock.now();
    this.#pending.gather({
      minRevision: 0,
      patientUntilMs: nowMs,
      deadlineMs: nowMs + this.#ownReadTimeout.ms,
      forward: true,
      done: (outcome) => {
        this.#isCatchingUp = false;
        if (outcome.kind === "granted") this.#isCaughtUp = true;
        else this.#ownReadTimeout.double();
      },
    });
  }

  get #applied(): Applied {
    return { index: this.#appliedIndex, revision: this.#deps.machine.revision };
  }
}
