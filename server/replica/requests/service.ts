/** Decides whether this node accepts requests from clients now, and how it refuses them. */
import type { Member, MonotonicMs, RaftNode } from "../../../raft/index.ts";
import type { Trust } from "../health/state-guard.ts";
import {
  countOverload,
  isOverload,
  type OverloadCounts,
  type ReadOutcome,
  type Refusal,
} from "../outcome.ts";

/** How long a request may wait until a leader is found. */
const LEADER_PATIENCE_MS = 1_000;

export interface NotApplied {
  readonly kind: "not-applied";
  readonly reason: Refusal;
  readonly leader: Member | undefined;
}

export class Service {
  readonly patienceMs: number;
  readonly overloads: OverloadCounts = {};
  readonly #node: Pick<RaftNode, "leaderId" | "configuration">;
  readonly #settings: readonly Member[];
  #isLeaving = false;
  #isStopping = false;
  #distrust: "disputed" | "fenced" | undefined;

  /** `settings` are the members as this node's settings name them now. */
  constructor(
    node: Pick<RaftNode, "leaderId" | "configuration">,
    settings: readonly Member[],
    requestTimeoutMs: number,
  ) {
    this.#node = node;
    this.#settings = settings;
    this.patienceMs = Math.min(LEADER_PATIENCE_MS, requestTimeoutMs);
  }

  /** Whether the node is about to stop and no longer leads. */
  get isLeaving(): boolean {
    return this.#isLeaving || this.#isStopping;
  }

  get isStopping(): boolean {
    return this.#isStopping;
  }

  /** Why the state must not be shown, or not be changed. */
  get distrust(): "disputed" | "fenced" | undefined {
    return this.#distrust;
  }

  get isOpen(): boolean {
    return !this.#isStopping && this.#distrust === undefined;
  }

  get leader(): Member | undefined {
    const { leaderId } = this.#node;
    return leaderId === 0 ? undefined : this.members.find(({ id }) => id === leaderId);
  }

  /**
   * The members of the newest configuration, with the client addresses from the settings. The log
   * contains the addresses of the first start, which may belong to other programs by now, unless
   * the member was moved since.
   */
  get members(): readonly Member[] {
    return this.#node.configuration.members.map((member) => {
      const { id, peerAddress, isMoved } = member;
      if (isMoved) return member;
      const now = this.#settings.find((each) => each.id === id && each.peerAddress === peerAddress);
      return now === undefined ? member : { ...member, clientAddress: now.clientAddress };
    });
  }

  /**
   * Returns until when a write that a leader has not executed may wait for the next one. Just
   * before its deadline, a refusal is better than an attempt whose outcome would stay unknown.
   */
  patientUntil(nowMs: MonotonicMs, deadlineMs: MonotonicMs): MonotonicMs {
    return Math.min(nowMs + this.patienceMs, deadlineMs - this.patienceMs / 2);
  }

  leave(): void {
    this.#isLeaving = true;
  }

  stop(): void {
    this.#isStopping = true;
  }

  trustChanged(trust: Trust): void {
    if (trust === "trusted") this.#distrust = undefined;
    else this.#distrust = trust === "disputed" ? "disputed" : "fenced";
  }

  writeRefusal(reason: Refusal): NotApplied {
    if (isOverload(reason)) countOverload(this.overloads, reason);
    return { kind: "not-applied", reason, leader: this.leader };
  }

  readRefusal(reason: Refusal): ReadOutcome {
    return { kind: "refused", reason, leader: this.leader };
  }
}
