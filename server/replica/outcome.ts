/**
 * The outcomes of writes and reads, for all callers of the replica. The result of a command itself
 * is a KvResult.
 */
import type { Member } from "../../raft/index.ts";
import type { KvResult } from "../kv/index.ts";

/** For each cause of an overload: what happened, and what helps. All protocols say the same. */
export const OVERLOAD_ADVICE = {
  "forwarding-full": "this node has too many writes on their way to the leader; send fewer at once",
  "link-full": "the connection to the leader is full; send fewer writes at once",
  "leader-change-full": "too many writes wait for a change of the leader; try again shortly",
  "log-full": "too many writes wait for a majority; send fewer at once, or run raft-kv doctor",
  "long-queue-full": "too many large commands wait for their turn; send fewer at once",
  "long-queue-slow":
    "the command waited too long behind large commands; send fewer or smaller ones",
  "calls-slow": "the command waited too long behind scripts or earlier writes; send fewer at once",
  "evictions-slow": "the write waited too long for evictions; write less into the cache",
  saturated: "the cluster is saturated; send fewer writes at once, or run raft-kv doctor",
  contended: "other changes of the same settings or tokens came first; make one at a time",
};

export type Overload = keyof typeof OVERLOAD_ADVICE;
/** How many writes a node has refused for each cause. */
export type OverloadCounts = Partial<Record<Overload, number>>;

export function isOverload(reason: string): reason is Overload {
  return Object.hasOwn(OVERLOAD_ADVICE, reason);
}

export const OVERLOADS = Object.keys(OVERLOAD_ADVICE).filter(isOverload);

export function countOverload(counts: OverloadCounts, cause: Overload, writes = 1): void {
  counts[cause] = (counts[cause] ?? 0) + writes;
}

/** Why a request was certainly not executed; it can safely be repeated. */
export type Refusal =
  | "no-leader"
  | "not-leader"
  | Overload
  /** An overload whose cause is not told. */
  | "overloaded"
  /**
   * The leader that got this call (requests/calls.ts) fell silent, perhaps because of the call.
   * Never sent between members.
   */
  | "leader-silent"
  | "disk-full"
  /** The checkpoints of the disk engine fail. Other members are told "disk-full". */
  | "unsaved"
  | "stopping"
  | "starting"
  | "repairing"
  /** The states of the replicas differ, and there is no majority for any. */
  | "disputed"
  /** The state of this node differs from the majority's. */
  | "fenced"
  /** The command does not fit into a message between members. */
  | "too-large"
  /** The state would exceed its limit. */
  | "over-quota"
  /** Not every member is known to support the command yet. */
  | "upgrading"
  /**
   * The node is a survivor: it only serves the data on its own disk, to callers that accept stale
   * reads.
   */
  | "survivor"
  /** The caller has no valid token, but needs one. */
  | "no-token"
  /** The token does not allow the request. */
  | "forbidden";

export type WriteOutcome<Result = KvResult> =
  | { readonly kind: "applied"; readonly result: Result }
  | {
      readonly kind: "not-applied";
      readonly reason: Refusal;
      readonly leader: Member | undefined;
      /** The missing right, as a text for people. */
      readonly missing?: string | undefined;
    }
  /** The write may have been applied, or may be later. It is never reported as a failure. */
  | { readonly kind: "unknown"; readonly reason: "timeout" | "leadership-lost" | "link-lost" };

/** The client of a call that can be cancelled, or has a deadline. */
export interface WriteCaller {
  readonly connection: SharedConnection;
  /** Infinite for a call without a deadline. */
  readonly timeoutMs: number;
  /** The time until the deadline. */
  leftMs(): number;
  isCancelled(): boolean;
}

/** A write on its way from a protocol to the log. */
export interface ClientWrite {
  /** One encoded command (server/kv/2-commands/command/). The receiver owns the bytes from here. */
  readonly command: Uint8Array;
  /** With false, a node that does not lead refuses instead of forwarding. */
  readonly forward: boolean;
  /** Filled in by the time of the outcome. */
  readonly milestones?: Milestones | undefined;
  /** A write whose caller has given up is neither proposed nor forwarded. */
  readonly caller?: WriteCaller | undefined;
}

/** A connection with many calls at a time. */
export interface SharedConnection {
  /** Reads no more input until `release`. */
  holdBack(): void;
  release(): void;
  /** A write with this timeout has waited in vain. */
  missed(timeoutMs: number): void;
  /** Whether a write with this timeout is to be refused at once. Counts the refusal. */
  sheds(timeoutMs: number): boolean;
}

export function hasGivenUp(caller: WriteCaller | undefined): boolean {
  return caller !== undefined && (caller.isCancelled() || caller.leftMs() <= 0);
}

/** The outcome for a caller that has given up, and so does not read the reason. */
export const WITHDRAWN = { kind: "not-applied", reason: "overloaded", leader: undefined } as const;

/**
 * "beyond": the cluster has not reached `minRevision`. "behind": it could have reached it shortly,
 * but did not while the read waited. "expiring": the due keys of the read were not all removed in
 * time. "unremoved": the disk has no room for their removal (server/api/due/).
 */
export type ReadRefusal = Refusal | "timeout" | "beyond" | "behind" | "expiring" | "unremoved";

export type ReadOutcome =
  /** `reader` may only be used now, during this turn. */
  | {
      readonly kind: "granted";
      readonly used: "read-index" | "lease" | "past" | "stale" | "survivor";
      /** The waiting time, if the caller asked for it. */
      readonly waitedMs?: number | undefined;
    }
  | {
      readonly kind: "refused";
      readonly reason: ReadRefusal;
      readonly leader: Member | undefined;
    };

export interface ReadRequest {
  /** "past": only revisions up to `minRevision` are read, which no write can change. */
  readonly consistency: "linearizable" | "stale" | "past";
  /** The minimum revision of the state; 0 for any. */
  readonly minRevision: number;
  /**
   * False: refuse the read at once if `minRevision` does not exist yet, instead of waiting for it.
   */
  readonly awaitsWrites?: boolean | undefined;
  /** True: wait for a leader for the whole timeout, instead of sending the client elsewhere. */
  readonly awaitsLeader?: boolean | undefined;
  /** False: refuse with "not-leader" instead of asking the leader for a read index. */
  readonly forward: boolean;
  /** True: report the duration. */
  readonly explain?: boolean | undefined;
}

export const LINEARIZABLE = { consistency: "linearizable", minRevision: 0, forward: true } as const;
export const STALE = { consistency: "stale", minRevision: 0, forward: true } as const;

/** Whether this node will not serve reads again: it stops, or the majority has another state. */
export function isOver(read: ReadOutcome): boolean {
  return read.kind === "refused" && (read.reason === "fenced" || read.reason === "stopping");
}

/**
 * The times of the steps of a write, in milliseconds on one clock. A missing step did not happen,
 * or not on this node.
 */
export interface Milestones {
  takenMs: number;
  /** The time of the proposal, if this node is the leader. */
  proposedMs?: number;
  durableMs?: number;
  committedMs?: number;
  endedMs?: number;
}

/** An unfinished upgrade (server/replica/members/feature-levels.ts). */
export interface WaitingUpgrade {
  /** The feature level of the log. */
  readonly level: number;
  /** The highest level that all members could support. */
  readonly next: number;
  /**
   * Members that are down or run an older version. If there are none, the upgrade can be finished.
   */
  readonly waitsFor: readonly number[];
}
