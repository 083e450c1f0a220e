/**
 * Gets a lagging follower a snapshot if that is cheaper than its backlog, although the leader still
 * has the entries. Only the follower knows what its backlog costs, so it names the largest snapshot
 * that would pay. The leader takes a snapshot if its newest is too old, and sends it beside the
 * entries, so that the follower goes on acknowledging.
 *
 * The request is a question to the leader, which answers only if it sends a snapshot. The follower
 * then applies nothing for a while, since a transfer needs many passes of the event loop, and each
 * might be held by a long entry that the snapshot replaces.
 */
import * as z from "zod";
import type { Entry, LogIndex, MonotonicMs, NodeId, RaftNode } from "../../../raft/index.ts";
import { EntryWeight, type Storage } from "../../../storage/index.ts";
import { parseJson } from "../../platform/json.ts";
import type { LagWatch } from "../health/lag-watch.ts";
import type { LeaderAnswer, LeaderQuestion } from "../peer/index.ts";

const requestSchema = z.object({
  /** The snapshot must include the entry `index`, and have at most `bytesMax` bytes. */
  snapshot: z.object({ index: z.int().min(1), bytesMax: z.number() }),
});
const answerSchema = z.object({ snapshotBytes: z.number() });

/** A slow node restores at least this much of a snapshot in a millisecond. */
const RESTORED_BYTES_PER_MS = 5_000;
/** A snapshot shares the link with the entries, and the costs are estimates. */
const CHEAPER_BY = 2;
/** These times are multiples of the request timeout. */
const ASK_TIMEOUTS = 0.2;
const PAUSE_TIMEOUTS = 6;
/** The pause after a transfer or an installation lasts at least this many times as long. */
const PAUSE_PER_WORK = 4;

interface RequestDeps {
  readonly node: Pick<RaftNode, "leaderId" | "commitIndex">;
  readonly self: NodeId;
  readonly lag: Pick<LagWatch, "isLaggingFollower" | "knownIndex">;
  readonly requestTimeoutMs: number;
  readonly tell: (message: LeaderQuestion) => void;
  readonly askTurn: () => void;
}

/** What a lagging follower has applied since it began to lag, or since its last snapshot. */
interface Backlog {
  readonly sinceMs: MonotonicMs;
  readonly applied: EntryWeight;
  /** The end of the backlog at that time. A snapshot that is being saved can reach this index. */
  readonly firstEnd: LogIndex;
}

/** The follower's side. */
export class CatchUpRequests {
  readonly #deps: RequestDeps;
  #backlog: Backlog | undefined;
  #notBeforeMs: MonotonicMs = 0;
  #awaitsUntilMs: MonotonicMs | undefined;
  #installsSinceMs: MonotonicMs | undefined;

  constructor(deps: RequestDeps) {
    this.#deps = deps;
  }

  /** Whether a snapshot is on its way, so that no entry is to be applied. */
  get isAwaiting(): boolean {
    return this.#awaitsUntilMs !== undefined;
  }

  answered({ text }: LeaderAnswer, nowMs: MonotonicMs): void {
    const bytes = answerSchema.safeParse(parseJson(text)).data?.snapshotBytes;
    if (bytes === undefined || this.#backlog === undefined) return;
    this.#awaitsUntilMs = nowMs + this.#deps.requestTimeoutMs + bytes / RESTORED_BYTES_PER_MS;
  }

  applied(entries: readonly Entry[]): void {
    if (this.#backlog === undefined) return;
    for (const entry of entries) this.#backlog.applied.add(entry);
  }

  installing(nowMs: MonotonicMs): void {
    this.#installsSinceMs = nowMs;
    this.#awaitsUntilMs = undefined;
    this.#backlog = undefined;
  }

  installed(nowMs: MonotonicMs): void {
    this.#notBeforeMs = nowMs + PAUSE_PER_WORK * (nowMs - (this.#installsSinceMs ?? nowMs));
    this.#installsSinceMs = undefined;
  }

  tick(nowMs: MonotonicMs, appliedIndex: LogIndex): void {
    const { lag, requestTimeoutMs, askTurn } = this.#deps;
    if (
      this.#awaitsUntilMs !== undefined &&
      (nowMs >= this.#awaitsUntilMs || !lag.isLaggingFollower)
    ) {
      this.#awaitsUntilMs = undefined;
      askTurn();
    }
    if (
      !lag.isLaggingFollower ||
      lag.knownIndex <= appliedIndex ||
      this.#installsSinceMs !== undefined
    ) {
      this.#backlog = undefined;
      return;
    }
    this.#backlog ??= { sinceMs: nowMs, applied: new EntryWeight(), firstEnd: lag.knownIndex };
    const askMs = ASK_TIMEOUTS * requestTimeoutMs;
    if (nowMs < Math.max(this.#notBeforeMs, this.#backlog.sinceMs + askMs)) return;
    this.#notBeforeMs = nowMs + askMs;
    this.#ask(this.#backlog, nowMs, appliedIndex);
  }

  #ask({ sinceMs, applied, firstEnd }: Backlog, nowMs: MonotonicMs, appliedIndex: LogIndex): void {
    const { node, self, lag, tell } = this.#deps;
    if (node.leaderId === 0 || applied.entries === 0) return;
    const index = Math.max(firstEnd, Math.ceil((appliedIndex + lag.knownIndex) / 2));
    // A follower that has the entries is slow to apply them. Otherwise it is slow to receive them.
    const costBytes =
      node.commitIndex >= index ? (nowMs - sinceMs) * RESTORED_BYTES_PER_MS : applied.bytes;
    const bytesMax = ((index - appliedIndex) * costBytes) / applied.entries / CHEAPER_BY;
    const request: z.input<typeof requestSchema> = { snapshot: { index, bytesMax } };
    const text = JSON.stringify(request);
    tell({ kind: "leader-question", from: self, to: node.leaderId, id: 0, text });
  }
}

interface OfferDeps {
  readonly node: Pick<RaftNode, "status">;
  readonly storage: Pick<Storage, "snapshot" | "statistics">;
  readonly requestTimeoutMs: number;
  /** Asks for a new snapshot of this node's state. */
  readonly wantSnapshot: () => void;
  readonly tell: (message: LeaderAnswer) => void;
}

/** The leader's side. */
export class CatchUpOffers {
  readonly #deps: OfferDeps;
  readonly #sendingSinceMs = new Map<NodeId, MonotonicMs>();
  readonly #notBeforeMs = new Map<NodeId, MonotonicMs>();

  constructor(deps: OfferDeps) {
    this.#deps = deps;
  }

  /** Returns true if the newest snapshot is to be sent now. `ended` must follow. */
  asked({ from, to, id, text }: LeaderQuestion, nowMs: MonotonicMs): boolean {
    const { node, storage, wantSnapshot, tell } = this.#deps;
    const wanted = requestSchema.safeParse(parseJson(text)).data?.snapshot;
    if (wanted === undefined || storage.statistics.snapshotBytes > wanted.bytesMax) return false;
    if (this.#sendingSinceMs.has(from) || nowMs < (this.#notBeforeMs.get(from) ?? 0)) return false;
    const { progress, appliedIndex } = node.status();
    // In the other states, Raft may be sending a snapshot itself.
    if (!progress.some((peer) => peer.id === from && peer.state === "replicate")) return false;
    if ((storage.snapshot?.metadata.index ?? 0) < wanted.index) {
      if (appliedIndex >= wanted.index) wantSnapshot();
      return false;
    }
    this.#sendingSinceMs.set(from, nowMs);
    const answer: z.input<typeof answerSchema> = {
      snapshotBytes: storage.statistics.snapshotBytes,
    };
    tell({ kind: "leader-answer", from: to, to: from, id, text: JSON.stringify(answer) });
    return true;
  }

  /** The transfer of any snapshot to this member has ended, with or without success. */
  ended(to: NodeId, nowMs: MonotonicMs): void {
    const tookMs = nowMs - (this.#sendingSinceMs.get(to) ?? nowMs);
    const pauseMs = Math.max(PAUSE_TIMEOUTS * this.#deps.requestTimeoutMs, PAUSE_PER_WORK * tookMs);
    this.#sendingSinceMs.delete(to);
    this.#notBeforeMs.set(to, nowMs + pauseMs);
  }
}
