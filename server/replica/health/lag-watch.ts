/**
 * Measures how far a follower is behind, as the time for which a linearizable read would wait.
 * Heartbeats cannot tell, since they name only entries that the follower has. So every read index
 * is a sample, and a follower without readers asks for a read index now and then. The lag is the
 * age of the oldest sample that is not applied.
 *
 * Time that all nodes lose alike is no lag: the wait for the long work of peers, and one hold by
 * the follower's own work, which the leader has had, too.
 *
 * A leader never begins to lag. A node that was elected while it lagged must first apply its log.
 */
import type { Heartbeat, LogIndex, MonotonicMs, RaftNode, Ready } from "../../../raft/index.ts";
import type { LongWork } from "../long-work/long-work.ts";
import type { ReplicaLog, ReplicaTiming } from "../options.ts";

/** The read context of the follower's own question. Those of clients begin at 1. */
const OWN_CONTEXT = 0;

/** These times are multiples of the request timeout. A node lags shortly before its reads fail. */
const LAGGING_TIMEOUTS = 0.9;
const SAMPLE_TIMEOUTS = 0.2;
/** A slow node is level for a moment after each snapshot, so it must stay close for a while. */
const CLOSE_TIMEOUTS = 0.2;
const CLOSE_FOR_TIMEOUTS = 2;
/** Samples that follow each other within this part of the lag, or of the timeout, are merged. */
const MERGED_PART = 0.02;

interface Deps {
  readonly node: Pick<RaftNode, "role" | "commitIndex" | "lastIndex" | "readIndex">;
  readonly longWork: Pick<LongWork, "requestClock" | "heldMs">;
  readonly timing: Pick<ReplicaTiming, "requestTimeoutMs" | "electionTimeoutMs">;
  /** Whether the node has caught up once since its start. */
  readonly isCaughtUp: () => boolean;
  readonly log: ReplicaLog;
}

interface Sample {
  index: LogIndex;
  /** When the sample arrived, by the clock of requests. */
  readonly atMs: MonotonicMs;
  /** How long own work had held the node until then. */
  readonly heldMs: number;
  longestHoldMs: number;
}

export class LagWatch {
  readonly #deps: Deps;
  /** The samples that are not applied, by ascending index. */
  #samples: Sample[] = [];
  #appliedIndex: LogIndex;
  #isAsking = false;
  /** When the next sample is due; undefined if one has arrived since the last tick. */
  #askAtMs: MonotonicMs | undefined;
  /** When the newest applied sample arrived, by the clock of requests. */
  #levelMs: MonotonicMs;
  #heldMsAtTick = 0;
  #lagMs = 0;
  #wasReady = false;
  #ledAtTick = false;
  /** Set while the node lags. It stops lagging at this time, unless it falls back before. */
  #lagsUntilMs: MonotonicMs | undefined;

  constructor(deps: Deps, appliedIndex: LogIndex) {
    this.#deps = deps;
    this.#appliedIndex = appliedIndex;
    this.#levelMs = deps.longWork.requestClock.now();
  }

  /** The lag at the last tick. */
  get lagMs(): number {
    return this.#lagMs;
  }

  get isLagging(): boolean {
    return this.#lagsUntilMs !== undefined;
  }

  /** Only a follower can get a snapshot in place of its backlog. */
  get isLaggingFollower(): boolean {
    return this.isLagging && this.#deps.node.role !== "leader";
  }

  /** Whether the node may lag without knowing it, as after a partition, until its next sample. */
  get isInDoubt(): boolean {
    const { node, longWork, timing } = this.#deps;
    // A resting follower may tick only once per election timeout.
    const dueMs = (1 + SAMPLE_TIMEOUTS) * timing.requestTimeoutMs + 2 * timing.electionTimeoutMs;
    return node.role !== "leader" && longWork.requestClock.now() - this.#levelMs > dueMs;
  }

  /** The newest index that is known to be committed, as far as samples show. */
  get knownIndex(): LogIndex {
    return this.#samples.at(-1)?.index ?? this.#appliedIndex;
  }

  ready({ readStates, abortedReads }: Ready): void {
    for (const { context, index } of readStates) {
      if (context === OWN_CONTEXT) this.#isAsking = false;
      if (this.#deps.node.role !== "leader") this.#add(index);
    }
    if (this.#isAsking && abortedReads.includes(OWN_CONTEXT)) this.#isAsking = false;
  }

  /**
   * Called before the node takes a heartbeat of its leader. A heartbeat that needs no answer and
   * brings no news says that all members have everything, so an idle follower never has to ask.
   */
  heartbeat({ readRound, commitIndex }: Pick<Heartbeat, "readRound" | "commitIndex">): void {
    if (readRound === 0 && commitIndex === this.#deps.node.commitIndex) this.#add(commitIndex);
  }

  applied(index: LogIndex): void {
    this.#appliedIndex = index;
    for (let first = this.#samples[0]; first && first.index <= index; first = this.#samples[0]) {
      this.#samples.shift();
      this.#levelMs = Math.max(this.#levelMs, first.atMs);
    }
  }

  /** `requestMs` is a reading of the clock of requests. */
  tick(nowMs: MonotonicMs, requestMs: MonotonicMs): void {
    const { node, timing } = this.#deps;
    if (node.role === "leader") {
      if (!this.isLagging) this.#samples = [];
      else if (!this.#ledAtTick) this.#add(node.lastIndex);
      this.#levelMs = requestMs;
    } else {
      this.#askAtMs ??= nowMs + SAMPLE_TIMEOUTS * timing.requestTimeoutMs;
      if (nowMs >= this.#askAtMs) this.#ask(nowMs);
    }
    this.#ledAtTick = node.role === "leader";
    this.#measure(requestMs);
    this.#judge(nowMs);
  }

  #ask(nowMs: MonotonicMs): void {
    if (this.#isAsking) return;
    this.#isAsking = this.#deps.node.readIndex(OWN_CONTEXT, nowMs, true).kind === "pending";
  }

  #add(index: LogIndex): void {
    const { longWork, timing } = this.#deps;
    const atMs = longWork.requestClock.now();
    this.#askAtMs = undefined;
    if (index <= this.#appliedIndex) {
      this.#levelMs = atMs;
      return;
    }
    const last = this.#samples.at(-1);
    const mergedMs = MERGED_PART * Math.max(timing.requestTimeoutMs, this.#lagMs);
    if (last === undefined || (index > last.index && atMs - last.atMs >= mergedMs)) {
      this.#samples.push({ index, atMs, heldMs: longWork.heldMs, longestHoldMs: 0 });
    } else last.index = Math.max(last.index, index);
  }

  /** The clock of requests stands during own work, too, so that time is added again. */
  #measure(requestMs: MonotonicMs): void {
    const { heldMs } = this.#deps.longWork;
    const holdMs = heldMs - this.#heldMsAtTick;
    this.#heldMsAtTick = heldMs;
    this.#lagMs = 0;
    for (const sample of this.#samples) {
      const ownMs = heldMs - sample.heldMs;
      sample.longestHoldMs = Math.max(sample.longestHoldMs, Math.min(holdMs, ownMs));
      const ageMs = requestMs - sample.atMs + ownMs - sample.longestHoldMs;
      this.#lagMs = Math.max(this.#lagMs, ageMs);
    }
  }

  #judge(nowMs: MonotonicMs): void {
    const { node, timing, isCaughtUp, log } = this.#deps;
    const { requestTimeoutMs } = timing;
    const wasLagging = this.isLagging;
    const limitMs = (wasLagging ? CLOSE_TIMEOUTS : LAGGING_TIMEOUTS) * requestTimeoutMs;
    if (this.#lagMs > limitMs) {
      // A node that was never ready cannot flap, and a rolling restart waits for it.
      this.#lagsUntilMs = nowMs + (this.#wasReady ? CLOSE_FOR_TIMEOUTS * requestTimeoutMs : 0);
    } else if (node.role === "leader") {
      if (this.#samples.length === 0) this.#lagsUntilMs = undefined;
    } else if (nowMs >= (this.#lagsUntilMs ?? nowMs)) this.#lagsUntilMs = undefined;
    this.#wasReady ||= isCaughtUp() && !this.isLagging && !this.isInDoubt;
    if (this.isLagging === wasLagging) return;
    const lagMs = Math.round(this.#lagMs);
    if (wasLagging) {
      log.info({ event: "lag-ended", lagMs }, "this node no longer lags");
    } else {
      log.warn({ event: "lagging", lagMs }, "this node lags behind the others, and is not ready");
    }
  }
}
