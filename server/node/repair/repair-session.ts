/**
 * Gets the data that a damaged disk has lost from the other members. Until the session has ended,
 * this node takes no part in Raft: it neither votes nor acknowledges anything.
 *
 * The session works in rounds. In each round, it first asks which members are up. Then it fills
 * every hole from its end. For each run of entries, it asks the next member that has not declined
 * yet. If no member has the entries, a snapshot may cover them. The session ends as
 *
 * - `exact` if no hole is left and the end of the log is proven. The node is then what it was
 *   before. If entries were replaced by a member's snapshot, they either were committed or never
 *   could be (section 7).
 * - `recovering` if the end of the log is not proven, or if no member has the missing entries. In
 *   the second case, all members that can be reached have declined, and either there is a leader,
 *   which then has everything that was committed, or all voters have declined. (Voters whose
 *   addresses were lost have some time to call first.) The entries after such a hole are given up.
 *   No other member can need them: a member that has the missing entries also has a snapshot that
 *   covers them, and the session waits for that snapshot as long as its sender answers.
 *
 * Two members under repair never wait for each other, because each only waits for a snapshot that
 * is newer than its own.
 */
import {
  type Clock,
  type Entry,
  type Member,
  type MonotonicMs,
  type NodeId,
  Patience,
  type Timer,
} from "../../../raft/index.ts";
import type { LogBase, ReceivedSnapshot, SnapshotDescription } from "../../../storage/index.ts";
import type { RepairAnswer, RepairRequest } from "../../replica/peer/index.ts";
import { type BrokenLog, type Hole, LOG_ORIGIN } from "./broken-log.ts";

const TICK_MS = 25;
/** How long a round waits for the members to answer. */
const GREETING_MS = 300;
const ANSWER_MS = 1_000;
/**
 * A snapshot is requested again after this time, since its transfer may have failed. The answers
 * show that its sender is still up.
 */
const SNAPSHOT_AGAIN_MS = 1_000;
/** A sender that has answered none of its last requests is gone. */
const UNANSWERED_MAX = 2;
const SNAPSHOT_MS = 30_000;
/** Members that are up call this node within this time. */
const CALLS_MS = 5_000;
/** The waits for an answer double with each round that ends too early, up to this factor. */
const SLOWDOWN_MAX = 16;
const PAUSE_MS_MIN = 100;
const PAUSE_MS_MAX = 1_000;

/** The data that is left on the disk. */
export interface Remains {
  readonly log: BrokenLog;
  /**
   * Undefined if there never was one, or if it was lost. In that case, the entries that it covered
   * are missing.
   */
  readonly snapshot: SnapshotDescription | undefined;
  /** Whether this node certainly acknowledged nothing after the last entry of the log. */
  readonly isTailKnown: boolean;
}

export interface RepairResult {
  readonly kind: "exact" | "recovering";
  /** Contiguous entries that continue the snapshot in use. */
  readonly entries: readonly Entry[];
  /** A member's snapshot that replaces this node's own. */
  readonly received: ReceivedSnapshot | undefined;
}

export interface RepairProgress {
  readonly missingEntries: number;
  /** The members that answered in this round. */
  readonly helpers: readonly NodeId[];
}

export interface SessionPorts {
  readonly self: NodeId;
  /** The other members. More of them may become known later. */
  readonly others: () => readonly Member[];
  /** Voters that can only be asked once they have called, because their address was lost. */
  readonly lostVoters: readonly NodeId[];
  readonly clock: Clock;
  readonly ask: (request: RepairRequest) => void;
  readonly discard: (received: ReceivedSnapshot) => void;
  /** Called when a round has found everything that it could, and entries are still missing. */
  readonly waiting: (progress: RepairProgress) => void;
  readonly done: (result: RepairResult) => void;
}

type Activity =
  | { readonly kind: "greeting"; readonly untilMs: number }
  | { readonly kind: "fetching"; readonly from: NodeId; readonly hole: Hole; untilMs: number }
  | {
      readonly kind: "receiving";
      readonly from: NodeId;
      readonly untilMs: number;
      againMs: number;
      unanswered: number;
    }
  | { readonly kind: "pausing"; readonly untilMs: number }
  | { readonly kind: "over" };

export class RepairSession {
  readonly #ports: SessionPorts;
  readonly #remains: Remains;
  readonly #timer: Timer;
  readonly #callsEndAtMs: MonotonicMs;
  /** The newest answer of each member in this round. */
  readonly #helpers = new Map<NodeId, RepairAnswer>();
  /** The members that do not have the last entry of a hole, by its index. */
  readonly #declined = new Map<number, Set<NodeId>>();
  /** The members whose snapshot did not arrive in this round. */
  readonly #unsent = new Set<NodeId>();
  #received: ReceivedSnapshot | undefined;
  #activity: Activity = { kind: "pausing", untilMs: 0 };
  #pauseMs = PAUSE_MS_MIN;
  readonly #greetingTimeout = new Patience(GREETING_MS, SLOWDOWN_MAX * GREETING_MS);
  /** Whether an answer has arrived after the end of the last round. */
  #hasLateAnswer = false;

  constructor(ports: SessionPorts, remains: Remains) {
    this.#ports = ports;
    this.#remains = remains;
    this.#callsEndAtMs = ports.clock.now() + CALLS_MS;
    this.#timer = ports.clock.every(TICK_MS, () => this.#tick());
  }

  get progress(): RepairProgress {
    let missingEntries = 0;
    for (const { first, last } of this.#holes()) missingEntries += last - first + 1;
    return { missingEntries, helpers: [...this.#helpers.keys()] };
  }

  answered(answer: RepairAnswer): void {
    if (this.#activity.kind === "over") return;
    if (!this.#ports.others().some(({ id }) => id === answer.from)) return;
    this.#helpers.set(answer.from, answer);
    // A late answer is useful, too, because only proven entries are accepted.
    const taken = this.#remains.log.offer(answer.entries);
    if (this.#activity.kind === "fetching") {
      const { from, hole } = this.#activity;
      if (from !== answer.from || hole.last !== answer.last) return;
      if (taken === 0) this.#decline(hole.last, from);
      this.#goOn();
    } else if (this.#activity.kind === "receiving") {
      if (this.#activity.from !== answer.from) return;
      this.#activity.unanswered = 0;
      if (!this.#lends(answer)) this.#goOn();
    } else if (this.#activity.kind === "greeting") {
      if (this.#helpers.size === this.#ports.others().length) this.#goOn();
    } else this.#hasLateAnswer = true;
  }

  snapshotReceived(received: ReceivedSnapshot): void {
    const { index } = received.description.metadata;
    if (this.#activity.kind === "over" || !this.#isOfUse(index)) {
      this.#ports.discard(received);
      return;
    }
    if (this.#received !== undefined) this.#ports.discard(this.#received);
    this.#received = received;
    this.#goOn();
  }

  /** Ends without a result. */
  cancel(): void {
    this.#activity = { kind: "over" };
    this.#timer.cancel();
  }

  // ---- Rounds ----------------------------------------------------------------------------------

  /** The other waits grow by the same factor as that for the greetings. */
  get #slowdown(): number {
    return this.#greetingTimeout.ms / GREETING_MS;
  }

  #tick(): void {
    const activity = this.#activity;
    if (activity.kind === "over") return;
    const nowMs = this.#ports.clock.now();
    if (activity.kind === "receiving" && nowMs >= activity.againMs) {
      if (activity.unanswered >= this.#slowdown * UNANSWERED_MAX) {
        // By now, the answers of the others are old, too.
        this.#greet(nowMs);
        return;
      }
      activity.againMs = nowMs + SNAPSHOT_AGAIN_MS;
      activity.unanswered++;
      this.#ask(activity.from, NOTHING, true);
    }
    if (nowMs < activity.untilMs) return;
    if (activity.kind === "pausing") {
      this.#greet(nowMs);
      return;
    }
    if (activity.kind === "fetching") this.#helpers.delete(activity.from);
    if (activity.kind === "receiving") this.#unsent.add(activity.from);
    this.#goOn();
  }

  #greet(nowMs: number): void {
    if (this.#end()) return;
    this.#helpers.clear();
    this.#declined.clear();
    this.#unsent.clear();
    if (this.#hasLateAnswer) this.#greetingTimeout.double();
    this.#hasLateAnswer = false;
    this.#activity = { kind: "greeting", untilMs: nowMs + this.#greetingTimeout.ms };
    for (const { id } of this.#ports.others()) this.#ask(id, NOTHING, false);
  }

  /** Takes the next step of the round. */
  #goOn(): void {
    if (this.#end() || this.#fetch() || this.#fetchSnapshot()) return;
    if (this.#isHopeless()) {
      this.#finish("recovering");
      return;
    }
    this.#ports.waiting(this.progress);
    this.#activity = { kind: "pausing", untilMs: this.#ports.clock.now() + this.#pauseMs };
    this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS_MAX);
  }

  /** Ends the session if no entry is missing, and returns whether it has ended. */
  #end(): boolean {
    if (this.#holes().length > 0) return false;
    this.#finish(this.#remains.isTailKnown ? "exact" : "recovering");
    return true;
  }

  #fetch(): boolean {
    for (const hole of this.#holes()) {
      if (!this.#remains.log.isNamed(hole.last)) continue;
      const declined = this.#declined.get(hole.last);
      for (const from of this.#helpers.keys()) {
        if (declined?.has(from)) continue;
        const untilMs = this.#now + this.#slowdown * ANSWER_MS;
        this.#activity = { kind: "fetching", from, hole, untilMs };
        this.#ask(from, hole, false);
        return true;
      }
    }
    return false;
  }

  #fetchSnapshot(): boolean {
    let newest: RepairAnswer | undefined;
    for (const answer of this.#helpers.values()) {
      if (this.#unsent.has(answer.from) || !this.#lends(answer)) continue;
      if (answer.snapshotIndex > (newest?.snapshotIndex ?? 0)) newest = answer;
    }
    if (newest === undefined) return false;
    const nowMs = this.#now;
    const { from } = newest;
    const againMs = nowMs + SNAPSHOT_AGAIN_MS;
    const untilMs = nowMs + SNAPSHOT_MS;
    this.#activity = { kind: "receiving", from, untilMs, againMs, unanswered: 1 };
    this.#ask(from, NOTHING, true);
    return true;
  }

  /** Whether asking again cannot find the missing entries. */
  #isHopeless(): boolean {
    const answers = [...this.#helpers.values()];
    if (answers.some(({ state, hasLeader }) => state !== "repairing" && hasLeader)) return true;
    const isAnybodyAway = this.#ports
      .others()
      .some(({ id, role }) => role === "voter" && !this.#helpers.has(id));
    if (isAnybodyAway || this.#expectsCalls) return false;
    return !answers.some(({ snapshotIndex }) => this.#isOfUse(snapshotIndex));
  }

  get #expectsCalls(): boolean {
    if (this.#now >= this.#callsEndAtMs) return false;
    return this.#ports.lostVoters.some((id) => !this.#helpers.has(id));
  }

  #finish(kind: RepairResult["kind"]): void {
    this.cancel();
    const entries = this.#remains.log.runFrom(this.#base);
    this.#ports.done({ kind, entries, received: this.#received });
  }

  // ---- The available data ----------------------------------------------------------------------

  /** Identifies the last entry that is covered by a snapshot. */
  get #base(): LogBase {
    const description = this.#received?.description ?? this.#remains.snapshot;
    if (description === undefined) return LOG_ORIGIN;
    const { index, term, entryChecksum } = description.metadata;
    return { index, term, checksum: entryChecksum };
  }

  #holes(): readonly Hole[] {
    return this.#remains.log.holesAbove(this.#base.index);
  }

  /** Whether a snapshot of this index covers missing entries. */
  #isOfUse(index: number): boolean {
    const lowest = this.#holes().at(-1);
    return lowest !== undefined && index >= lowest.last && index > this.#base.index;
  }

  /** A member that repairs its own log sends its snapshot only when it runs again. */
  #lends({ state, snapshotIndex }: RepairAnswer): boolean {
    return state !== "repairing" && this.#isOfUse(snapshotIndex);
  }

  get #now(): number {
    return this.#ports.clock.now();
  }

  #decline(last: number, from: NodeId): void {
    const declined = this.#declined.get(last);
    if (declined === undefined) this.#declined.set(last, new Set([from]));
    else declined.add(from);
  }

  #ask(to: NodeId, { first, last }: Hole, wantsSnapshot: boolean): void {
    const from = this.#ports.self;
    this.#ports.ask({ kind: "repair-request", from, to, first, last, wantsSnapshot });
  }
}

/** An empty range. The answer only shows that the member is up. */
const NOTHING: Hole = { first: 1, last: 0 };
