/**
 * Detects a replica with a wrong state (docs/design/replica.md). All members compute a hash of
 * their state at the same log indexes and report it to the leader, which compares them.
 *
 * - Hashes are computed at fixed multiples of the index, and whenever the log comes to rest, so
 *   that an idle cluster is compared, too.
 * - A member in the minority is told and fences itself: from then on it answers nobody. Its earlier
 *   votes and acknowledgements are on its disk and stay valid; only its state must not be shown.
 * - A leader in the minority stops answering, transfers leadership to a member of the majority, and
 *   then fences itself.
 * - Without a majority it is unknown which state is right. Until one has a majority, there are no
 *   writes and no snapshots, and no member gives up its state.
 */
import type { Entry, LogIndex, MonotonicMs, NodeId, RaftNode, Term } from "../../../raft/index.ts";
import type { StateHash } from "../../kv/index.ts";
import type { ReplicaLog } from "../options.ts";
import type { ReplicaMessage, StateReport, StateVerdict } from "../peer/index.ts";
import { HashComparison, type StatePoint } from "./hash-comparison.ts";

/**
 * Hashes are computed after every entry whose index is a multiple of this. Under load an entry
 * contains the commands of a whole turn, so this happens about ten times a second.
 */
export const POINT_EVERY_ENTRIES = 128;
/** A node that often comes to rest computes at most one hash in this time. */
const REST_MS = 1_000;
/** The newest hash is reported again after this time, because a message may have been lost. */
const REPEAT_MS = 10_000;
const POINTS_MAX = 64;

/** The facts that a fenced replica knows: its own hash and the majority's. */
export interface Divergence {
  readonly index: LogIndex;
  /** The newest term in which this node may have acknowledged anything. */
  readonly term: Term;
  readonly own: string;
  readonly majority: string;
  /** This node may have the only copy of what it acknowledged, so its files are not renamed. */
  readonly isKept?: boolean;
}

/** `outvoted` is a leader that is about to end. */
export type Trust = "trusted" | "disputed" | "outvoted" | "fenced";

interface Leaving {
  readonly divergence: Divergence;
  readonly untilMs: MonotonicMs;
}

interface Deps {
  readonly node: RaftNode;
  readonly self: NodeId;
  /** How long an outvoted leader tries to transfer leadership before it stops anyway. */
  readonly handOverMs: number;
  readonly log: ReplicaLog;
  readonly hash: () => StateHash;
  readonly tell: (message: ReplicaMessage) => void;
  readonly handOver: (nowMs: MonotonicMs, candidates: ReadonlySet<NodeId>) => void;
  /** Called when the trust changes. Clients are refused while the state is not trusted. */
  readonly trustChanged: (trust: Trust) => void;
  readonly fence: (divergence: Divergence) => void;
}

export class StateGuard {
  readonly #deps: Deps;
  /** The computed hashes, by ascending index. */
  readonly #points = new Map<LogIndex, StateHash>();
  #newest: StatePoint | undefined;
  #restIndex: LogIndex = 0;
  #restedAtMs: MonotonicMs = 0;
  #comparison: HashComparison | undefined;
  #trust: Trust = "trusted";
  #leaving: Leaving | undefined;
  /** The leader that got the last report, and the time for its repetition. */
  #reportedTo: NodeId = 0;
  #reportedTerm = 0;
  #repeatAtMs: MonotonicMs = 0;
  #disputedIndex: LogIndex = 0;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  get trust(): Trust {
    return this.#trust;
  }

  /** Whether the state may be shown and sent to others. */
  get trustsState(): boolean {
    return this.#trust === "trusted";
  }

  /** Called after entries up to `index` were applied, in the portions of `cutAtPoints`. */
  applied(index: LogIndex, nowMs: MonotonicMs): void {
    if (index % POINT_EVERY_ENTRIES === 0) this.#takePoint(index, nowMs);
  }

  /** A snapshot has replaced the state, so earlier hashes no longer describe it. */
  restored(): void {
    this.#points.clear();
    this.#newest = undefined;
  }

  tick(nowMs: MonotonicMs, appliedIndex: LogIndex): void {
    if (this.#trust === "fenced") return;
    if (this.#leaving !== undefined) {
      this.#leave(this.#leaving, nowMs);
      return;
    }
    this.#followLeadership(nowMs);
    const isAtRest = appliedIndex > 0 && appliedIndex === this.#restIndex;
    this.#restIndex = appliedIndex;
    if (isAtRest && appliedIndex !== this.#newest?.index && nowMs - this.#restedAtMs >= REST_MS) {
      this.#restedAtMs = nowMs;
      this.#takePoint(appliedIndex, nowMs);
    } else if (nowMs >= this.#repeatAtMs) {
      this.#report(nowMs);
    }
  }

  /** Called when a member reports its hash. */
  reported(message: StateReport, appliedIndex: LogIndex, nowMs: MonotonicMs): void {
    if (this.#trust === "fenced" || this.#leaving !== undefined) return;
    this.#followLeadership(nowMs);
    if (this.#comparison === undefined) return;
    const { from, index, hash } = message;
    if (index === appliedIndex && !this.#points.has(index)) this.#takePoint(index, nowMs);
    this.#comparison.report(from, { index, hash });
    this.#judge(index, nowMs);
  }

  /** Called when the leader reports the hash of the majority. */
  judged({ from, index, hash }: StateVerdict, nowMs: MonotonicMs): void {
    if (this.#trust === "fenced" || from !== this.#deps.node.leaderId) return;
    if (!this.#deps.node.isInStep) return;
    const own = this.#points.get(index);
    // The hash may be from an earlier life of this node, or from another hash function.
    if (own === undefined || own.version !== hash.version || own.value === hash.value) return;
    this.#outvoted({ index, own: own.value, majority: hash.value }, nowMs);
  }

  /**
   * Called when the leader relies on entries up to `index` that this node has acknowledged but no
   * longer has.
   */
  forgotten(index: LogIndex, term: Term): void {
    if (this.#trust === "fenced") return;
    this.#deps.log.error(
      { event: "older-copy", index, lastIndex: this.#deps.node.lastIndex },
      "this disk lacks entries that were durable on it; an older copy of the data may have been restored",
    );
    this.#fence({ index, term, own: "", majority: "" });
  }

  /**
   * Called when the cluster has committed another entry at `index` than the one that is committed
   * here, because all its voters had lost it (raft/overruled.ts). A learner or an observer starts
   * again with the data of the cluster, and keeps its files as evidence. It never voted by its own
   * log, so no leader was elected without this node's vote being needed. A voter, or a member that
   * may be a former one, leaves its files in place: it was passed over, and people must decide
   * whose log continues.
   */
  overruled(index: LogIndex): void {
    if (this.#trust === "fenced") return;
    const { node, self, log } = this.#deps;
    const role = node.configuration.members.find(({ id }) => id === self)?.role;
    const isKept = role !== "learner" && role !== "observer";
    const { commitIndex } = node;
    log.error(
      { event: "overruled", index, commitIndex },
      isKept
        ? "the cluster continues without entries that were committed, and this node has them: stop " +
            "it, and save them with raft-kv recover"
        : "the cluster has lost entries that were committed, and this node has them",
    );
    this.#fence({ index, term: node.term, own: "", majority: "", isKept });
  }

  // ---- Points and reports ----------------------------------------------------------------------

  #takePoint(index: LogIndex, nowMs: MonotonicMs): void {
    const point: StatePoint = { index, hash: this.#deps.hash() };
    this.#newest = point;
    this.#points.set(index, point.hash);
    for (const oldest of this.#points.keys()) {
      if (this.#points.size <= POINTS_MAX) break;
      this.#points.delete(oldest);
    }
    this.#report(nowMs);
  }

  #report(nowMs: MonotonicMs): void {
    const { node, self, tell } = this.#deps;
    const point = this.#newest;
    // Different logs have different states. A node with more entries than its leader is overruled,
    // not outvoted.
    if (!node.isInStep) return;
    this.#repeatAtMs = nowMs + REPEAT_MS;
    if (point === undefined) return;
    if (this.#comparison !== undefined) {
      this.#comparison.report(self, point);
      this.#judge(point.index, nowMs);
    } else if (node.leaderId !== 0) {
      tell({ kind: "state-report", from: self, to: node.leaderId, ...point });
    }
  }

  /** A new leader starts with its own hash, and the followers report theirs again. */
  #followLeadership(nowMs: MonotonicMs): void {
    const { node, self } = this.#deps;
    const leader = node.role === "leader" ? self : node.leaderId;
    if (leader === this.#reportedTo && node.term === this.#reportedTerm) return;
    this.#reportedTo = leader;
    this.#reportedTerm = node.term;
    this.#comparison = undefined;
    if (leader === self) {
      this.#comparison = new HashComparison(this.#deps.hash().version);
      for (const [index, hash] of this.#points) this.#comparison.report(self, { index, hash });
    } else if (this.#trust === "disputed") {
      // The new leader also detects the difference, and refuses requests instead of this node.
      this.#setTrust("trusted");
    }
    this.#report(nowMs);
  }

  // ---- Judging ---------------------------------------------------------------------------------

  #judge(index: LogIndex, nowMs: MonotonicMs): void {
    const comparison = this.#comparison;
    if (comparison === undefined) return;
    const { self, tell } = this.#deps;
    const voters = this.#voters();
    const judgement = comparison.judge(index, voters);
    if (judgement.kind === "settled") {
      const { value, minority } = judgement;
      const hash = { version: this.#deps.hash().version, value };
      for (const id of minority) {
        if (id !== self) tell({ kind: "state-verdict", from: self, to: id, index, hash });
      }
      const own = this.#points.get(index)?.value;
      if (own !== undefined && minority.includes(self)) {
        this.#outvoted({ index, own, majority: value }, nowMs);
        return;
      }
    }
    this.#considerDispute(comparison, voters);
  }

  /** A dispute ends when a hash has a majority at the same index or a later one. */
  #considerDispute(comparison: HashComparison, voters: readonly NodeId[]): void {
    const { log } = this.#deps;
    const { index, judgement } = comparison.newest(voters);
    if (judgement.kind === "settled" && this.#trust === "disputed") {
      log.warn(
        { event: "state-agreed", index },
        "a majority of the replicas agrees again: accepting writes",
      );
      this.#setTrust("trusted");
    }
    if (judgement.kind !== "disputed") return;
    if (this.#trust === "disputed" && index === this.#disputedIndex) return;
    this.#disputedIndex = index;
    const message = "the states of the replicas differ and none has a majority: refusing writes";
    log.error({ event: "state-disputed", index, hashes: judgement.reports }, message);
    this.#setTrust("disputed");
  }

  #outvoted(found: Omit<Divergence, "term">, nowMs: MonotonicMs): void {
    const { node, log, handOverMs } = this.#deps;
    const divergence = { ...found, term: node.term };
    log.error(
      { event: "state-differs", ...divergence },
      "the state of this replica differs from the majority's",
    );
    this.#leaving = { divergence, untilMs: nowMs + handOverMs };
    this.#setTrust("outvoted");
    if (node.role !== "leader") this.#fence(divergence);
    else this.#leave(this.#leaving, nowMs);
  }

  #leave(leaving: Leaving, nowMs: MonotonicMs): void {
    const { node, handOver } = this.#deps;
    if (node.role !== "leader" || nowMs >= leaving.untilMs) {
      this.#fence(leaving.divergence);
      return;
    }
    // A member whose hash has not arrived may have a wrong state, too.
    const { index, majority } = leaving.divergence;
    handOver(nowMs, new Set(this.#comparison?.membersWith(index, majority)));
  }

  #fence(divergence: Divergence): void {
    this.#setTrust("fenced");
    this.#deps.log.error(
      { event: "fenced", ...divergence },
      "fenced: not voting, acknowledging or answering",
    );
    this.#deps.fence(divergence);
  }

  #setTrust(trust: Trust): void {
    this.#trust = trust;
    this.#deps.trustChanged(this.#trust);
  }

  #voters(): readonly NodeId[] {
    const { members } = this.#deps.node.configuration;
    return members.filter(({ role }) => role === "voter").map(({ id }) => id);
  }
}

/** Splits the entries where a hash is due, so that every replica hashes the same state. */
export function cutAtPoints(entries: readonly Entry[]): readonly (readonly Entry[])[] {
  const firstIndex = entries[0]?.index ?? 0;
  const untilPoint = POINT_EVERY_ENTRIES - ((firstIndex - 1) % POINT_EVERY_ENTRIES);
  // This is the usual case, so it must be cheap.
  if (entries.length <= untilPoint) return [entries];
  const pieces: (readonly Entry[])[] = [];
  let from = 0;
  for (const [at, { index }] of entries.entries()) {
    if (index % POINT_EVERY_ENTRIES !== 0) continue;
    pieces.push(entries.slice(from, at + 1));
    from = at + 1;
  }
  if (from < entries.length) pieces.push(entries.slice(from));
  return pieces;
}
