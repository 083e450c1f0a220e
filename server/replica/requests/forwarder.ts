/**
 * Forwards writes to the leader, and handles both ends.
 *
 * At the origin, writes wait in order of arrival for the end of the turn or for a leader, and leave
 * as one Forward. Each is answered once: by the leader's results, when the log continues under
 * another leader (passed-entries.ts), or else with an unknown outcome: after a timeout, or after a
 * lost connection that no other leader follows. Only a write that was certainly not executed is
 * sent again.
 *
 * A call (calls.ts) may be the reason why its leader hangs, and would then stop the next one, too.
 * So it is sent again only if that leader has refused it, or if its connection was closed, as when
 * a process ends.
 *
 * Invariant at the origin: if two writes are both executed, the earlier one comes first in the log,
 * whatever happens to the leaders in between. Connections keep the order, so only a returned write
 * could be overtaken; it is refused once a later one may have been executed.
 *
 * The leader accepts a Forward only in the term for which it was sent, and only if its sequence
 * number is above all earlier ones of the same process. So copies and late messages are not
 * executed.
 */

import type { Entry, LogIndex, MonotonicMs, NodeId, Term } from "../../../raft/index.ts";
import { GATHERED_BYTES_MAX } from "../../platform/limits.ts";
import { scaled } from "../../platform/memory.ts";
import type { WriteOutcome } from "../outcome.ts";
import type { Forward, ForwardResults } from "../peer/index.ts";
import { type CommandRules, PassedEntries } from "./passed-entries.ts";
import { SlidingWindow } from "./sliding-window.ts";

/** The amount that a leader accepts before it has committed any of it. */
const FORWARDED_BYTES_MAX = scaled(64 * 1024 * 1024);

/** How long a replaced leader that still works may take to answer its last calls. */
const LAST_ANSWER_MS = 100;

/** A write from a client of this node. */
interface ClientWrite<Result> {
  /** Increases in order of arrival. */
  readonly place: number;
  /** New for each attempt, so that a late copy of a refusal does not affect a later attempt. */
  id: number;
  readonly command: Uint8Array;
  /** Until then, the write may wait for a leader. */
  readonly patientUntilMs: MonotonicMs;
  deadlineMs: MonotonicMs;
  readonly done: (outcome: WriteOutcome<Result>) => void;
  /** The leader to which it was last sent, and its term. */
  to: NodeId;
  term: Term;
  sentAfter: LogIndex;
  /** The connection to that leader was lost, so that its answer is not expected any more. */
  isCutOff: boolean;
}

export class ForwardOrigin<Result> {
  /** Writes that were not sent, or were sent and refused, by ascending place. */
  #waiting: ClientWrite<Result>[] = [];
  /** Writes without an answer. The lowest id has the earliest deadline. */
  readonly #outstanding = new SlidingWindow<ClientWrite<Result>>();
  readonly #self: { readonly id: NodeId; readonly incarnation: number };
  readonly #passed: PassedEntries;
  readonly #rules: CommandRules;
  /** The size of all commands for which this node waits. */
  #bytes = 0;
  #nextPlace = 1;
  #nextId = 1;
  #nextSequence = 1;
  /** The last place among the sent writes. */
  #newestSent = 0;
  /** The last place among the writes that were executed, or may have been. */
  #newestDone = 0;
  /** The leader of this term refuses writes at the moment; it is asked again after a tick. */
  #refusingTerm: Term = 0;
  /** The leader to which the last message could not be sent; 0 if the message has left. */
  #unsentTo: NodeId = 0;
  #isStopping = false;

  constructor(
    self: { readonly id: NodeId; readonly incarnation: number },
    appliedIndex: LogIndex = 0,
    rules: CommandRules = { isCall: () => false, endedBy: () => undefined },
  ) {
    this.#self = self;
    this.#rules = rules;
    this.#passed = new PassedEntries(appliedIndex, rules);
  }

  get size(): number {
    return this.#waiting.length + this.#outstanding.size;
  }

  /** Bounded, so that a slow or unreachable leader does not fill this node's memory. */
  hasRoomFor(command: Uint8Array): boolean {
    return this.#bytes === 0 || this.#bytes + sizeOf(command) <= FORWARDED_BYTES_MAX;
  }

  get hasWaiting(): boolean {
    return this.#waiting.length > 0;
  }

  /** Whether a leader of an earlier term got writes whose outcome is not known yet. */
  awaitsFate(term: Term): boolean {
    return (this.#outstanding.oldest?.value.term ?? term) < term;
  }

  queue(
    command: Uint8Array,
    patientUntilMs: MonotonicMs,
    deadlineMs: MonotonicMs,
    done: (outcome: WriteOutcome<Result>) => void,
  ): void {
    const place = this.#nextPlace++;
    this.#bytes += sizeOf(command);
    const unsent = { id: 0, to: 0, term: 0, sentAfter: 0, isCutOff: false };
    this.#waiting.push({ place, command, patientUntilMs, deadlineMs, done, ...unsent });
  }

  /**
   * Sends the waiting writes if there is a leader. `send` returns false if nothing left this node.
   */
  flush(leaderId: NodeId, leaderTerm: Term, send: (message: Forward) => boolean): void {
    if (!this.hasWaiting || leaderId === 0 || leaderTerm === this.#refusingTerm) return;
    // The writes of the previous leader came first, and their outcome is known shortly.
    if (this.awaitsFate(leaderTerm)) return;
    let leaving = this.#takeInOrder();
    while (leaving.length > 0) {
      const count = countWithin(leaving, GATHERED_BYTES_MAX);
      const requests = count === leaving.length ? leaving : leaving.slice(0, count);
      for (const write of requests) write.id = this.#nextId++;
      const sent = send({
        kind: "forward",
        from: this.#self.id,
        to: leaderId,
        leaderTerm,
        originIncarnation: this.#self.incarnation,
        sequence: this.#nextSequence++,
        requests,
      });
      this.#unsentTo = sent ? 0 : leaderId;
      if (!sent) break;
      this.#sent(requests, leaderId, leaderTerm);
      leaving = leaving.slice(count);
    }
    this.#comeBack(leaving, leaderTerm);
  }

  #sent(writes: readonly ClientWrite<Result>[], leaderId: NodeId, leaderTerm: Term): void {
    for (const write of writes) {
      write.to = leaderId;
      write.term = leaderTerm;
      write.sentAfter = this.#passed.appliedIndex;
      write.isCutOff = false;
      this.#outstanding.add(write.id, write);
      this.#newestSent = Math.max(this.#newestSent, write.place);
    }
  }

  /**
   * This node leads and executes a later write itself, so none of the sent writes may be repeated.
   */
  overtake(): void {
    this.#newestDone = this.#newestSent;
  }

  results(message: ForwardResults<Result>, nowMs: MonotonicMs): void {
    if (message.originIncarnation !== this.#self.incarnation) return;
    const refused: ClientWrite<Result>[] = [];
    for (const { id, outcome } of message.results) {
      const write = this.#outstanding.get(id);
      const isRefused = outcome.kind === "not-applied" && outcome.reason === "no-leader";
      if (isRefused && write !== undefined && this.#isPatient(write, nowMs)) {
        this.#outstanding.take(id);
        refused.push(write);
      } else {
        this.#settle(id, outcome);
      }
    }
    this.#comeBack(refused, refused[0]?.term ?? 0);
  }

  /**
   * A replaced leader may never answer. Its writes are sent to the next one if the log shows that
   * they were not executed.
   */
  applied(entries: readonly Entry[], nowMs: MonotonicMs): void {
    const oldest = this.#outstanding.oldest?.value;
    this.#passed.applied(entries, oldest);
    const term = entries.at(-1)?.term ?? 0;
    if (oldest === undefined || oldest.term >= term) return;
    const left: ClientWrite<Result>[] = [];
    this.#outstanding.forEach((_id, write) => {
      if (write.term < term) left.push(write);
    });
    const mayBeDone = this.#passed.mayHold(left);
    const refused: ClientWrite<Result>[] = [];
    for (const write of left) {
      if (mayBeDone.has(write)) this.#settle(write.id, LEADER_LOST);
      else if (this.#rules.isCall(write.command) && !write.isCutOff) {
        write.deadlineMs = Math.min(write.deadlineMs, nowMs + LAST_ANSWER_MS);
      } else if (!this.#isPatient(write, nowMs)) this.#settle(write.id, NO_LEADER);
      else {
        this.#outstanding.take(write.id);
        refused.push(write);
      }
    }
    this.#comeBack(refused, refused[0]?.term ?? 0);
  }

  /** After a snapshot, the entries up to `index` are not known individually. */
  snapshotInstalled(index: LogIndex): void {
    this.#passed.skipped(index);
  }

  #isPatient({ patientUntilMs }: ClientWrite<Result>, nowMs: MonotonicMs): boolean {
    return patientUntilMs > nowMs && !this.#isStopping;
  }

  /** The leader has probably died, and the log of the next one will show what it executed. */
  linkLost(to: NodeId, nowMs: MonotonicMs): void {
    this.#outstanding.forEach((_id, write) => {
      if (write.to === to) write.isCutOff = true;
    });
    this.#giveUpCutOff((write) => !this.#isPatient(write, nowMs));
  }

  /** The leader lives, so no other one is likely to show what it executed. */
  linkBack(to: NodeId): void {
    this.#giveUpCutOff((write) => write.to === to);
  }

  #giveUpCutOff(isOver: (write: ClientWrite<Result>) => boolean): void {
    // A lost connection cuts off all writes that were sent until then, so they are the oldest.
    if (this.#outstanding.oldest?.value.isCutOff !== true) return;
    this.#outstanding.forEach((id, write) => {
      if (write.isCutOff && isOver(write)) this.#settle(id, LINK_LOST);
    });
  }

  /** `linkedLeader` is the leader if there is a connection to it, and otherwise 0. */
  tick(nowMs: MonotonicMs, linkedLeader: NodeId = 0): void {
    this.#refusingTerm = 0;
    this.#giveUpCutOff((write) => !this.#isPatient(write, nowMs));
    let { oldest } = this.#outstanding;
    while (oldest !== undefined && oldest.value.deadlineMs <= nowMs) {
      this.#settle(oldest.key, TIMEOUT);
      oldest = this.#outstanding.oldest;
    }
    const isLinkFull = linkedLeader !== 0 && linkedLeader === this.#unsentTo;
    this.#expireWaiting(nowMs, isLinkFull ? LINK_FULL : NO_LEADER);
  }

  /**
   * Refuses writes whose time limit has passed, even if there is a leader that cannot be reached.
   */
  #expireWaiting(nowMs: MonotonicMs, refusal: WriteOutcome<Result>): void {
    let late = 0;
    while ((this.#waiting[late]?.patientUntilMs ?? Number.POSITIVE_INFINITY) <= nowMs) late++;
    if (late > 0) this.#refuse(this.#waiting.splice(0, late), refusal);
  }

  /** Sends nothing more. Sent writes may still be answered. */
  stop(refusal: WriteOutcome<Result>): void {
    this.#isStopping = true;
    this.#giveUpCutOff(() => true);
    this.#refuse(this.#waiting.splice(0), refusal);
  }

  abandon(): void {
    this.#refuse(this.#waiting.splice(0), NO_LEADER);
    this.#outstanding.forEach((id) => {
      this.#settle(id, LINK_LOST);
    });
  }

  /** Returns all waiting writes in order, because this node leads now. */
  takeWaiting(): readonly ClientWrite<Result>[] {
    const taken = this.#takeInOrder();
    for (const { command } of taken) this.#bytes -= sizeOf(command);
    return taken;
  }

  /**
   * Returns all writes that wait for a known leader. Refuses those that a later write may have
   * overtaken.
   */
  #takeInOrder(): readonly ClientWrite<Result>[] {
    const waiting = this.#waiting;
    this.#waiting = [];
    const first = waiting[0];
    if (first === undefined || first.place > this.#newestSent) return waiting;
    let newestDone = this.#newestDone;
    this.#outstanding.forEach((_id, { place }) => {
      newestDone = Math.max(newestDone, place);
    });
    const overtaken = waiting.filter(({ place }) => place <= newestDone);
    this.#refuse(overtaken, NO_LEADER);
    return waiting.filter(({ place }) => place > newestDone);
  }

  /** Returns refused writes to their places in the queue. */
  #comeBack(refused: readonly ClientWrite<Result>[], leaderTerm: Term): void {
    if (refused.length === 0) return;
    this.#refusingTerm = leaderTerm;
    // The original message may still be on its way, so the write gets a new id.
    const again = refused.map((write) => ({ ...write }));
    this.#waiting = [...again, ...this.#waiting].sort((one, other) => one.place - other.place);
  }

  #settle(id: number, outcome: WriteOutcome<Result>): void {
    const write = this.#outstanding.take(id);
    if (write === undefined) return;
    this.#bytes -= sizeOf(write.command);
    if (outcome.kind !== "not-applied") this.#newestDone = Math.max(this.#newestDone, write.place);
    write.done(outcome);
  }

  #refuse(writes: readonly ClientWrite<Result>[], refusal: WriteOutcome<Result>): void {
    for (const { command, done } of writes) {
      this.#bytes -= sizeOf(command);
      done(refusal);
    }
  }
}

/** Four long commands of any size leave room for small writes. */
function sizeOf(command: Uint8Array): number {
  return Math.min(command.length, FORWARDED_BYTES_MAX / 4 - GATHERED_BYTES_MAX * 4);
}

/** Returns how many of them fit into `bytesMax`, at least one. */
function countWithin(
  writes: readonly { readonly command: Uint8Array }[],
  bytesMax: number,
): number {
  let bytes = 0;
  for (const [at, { command }] of writes.entries()) {
    bytes += command.length;
    if (bytes > bytesMax && at > 0) return at;
  }
  return writes.length;
}

const LINK_LOST = { kind: "unknown", reason: "link-lost" } as const;
const LEADER_LOST = { kind: "unknown", reason: "leadership-lost" } as const;
const TIMEOUT = { kind: "unknown", reason: "timeout" } as const;
const NO_LEADER = { kind: "not-applied", reason: "no-leader", leader: undefined } as const;
const LINK_FULL = { kind: "not-applied", reason: "link-full", leader: undefined } as const;

/** More starts of one node than occur within a term. */
export const PROCESSES_MAX = 64;

export class ForwardIntake<Result> {
  readonly #self: number;
  /**
   * The newest sequence number of each process of each origin. The most recent processes come last.
   */
  readonly #seen = new Map<number, Map<number, number>>();
  /** The answers of this turn, by the process that asked. */
  #answers: Answers<Result>[] = [];

  constructor(self: number) {
    this.#self = self;
  }

  /** The number of processes of other nodes whose newest sequence number is remembered. */
  get remembered(): number {
    let processes = 0;
    for (const seen of this.#seen.values()) processes += seen.size;
    return processes;
  }

  /**
   * Returns true for a new batch; copies and late messages must be dropped without an answer. It is
   * unknown which of two processes of an origin is the later one, so each has its own counter.
   */
  admit({ from, originIncarnation, sequence }: Forward): boolean {
    const seen = this.#seen.get(from) ?? new Map<number, number>();
    this.#seen.set(from, seen);
    if (sequence <= (seen.get(originIncarnation) ?? 0)) return false;
    seen.delete(originIncarnation);
    seen.set(originIncarnation, sequence);
    if (seen.size > PROCESSES_MAX) {
      for (const oldest of seen.keys()) {
        seen.delete(oldest);
        break;
      }
    }
    return true;
  }

  answer(to: number, incarnation: number, id: number, outcome: WriteOutcome<Result>): void {
    let answers = this.#answers.find((one) => one.to === to && one.incarnation === incarnation);
    if (answers === undefined) {
      answers = { to, incarnation, results: [] };
      this.#answers.push(answers);
    }
    // Older releases cannot decode this reason.
    const isUnsaved = outcome.kind === "not-applied" && outcome.reason === "unsaved";
    answers.results.push({
      id,
      outcome: isUnsaved ? { ...outcome, reason: "disk-full" } : outcome,
    });
  }

  flush(send: (message: ForwardResults<Result>) => void): void {
    if (this.#answers.length === 0) return;
    const answers = this.#answers;
    this.#answers = [];
    for (const { to, incarnation, results } of answers) {
      send({
        kind: "forward-results",
        from: this.#self,
        to,
        originIncarnation: incarnation,
        results,
      });
    }
  }
}

interface Answers<Result> {
  readonly to: number;
  readonly incarnation: number;
  readonly results: { readonly id: number; readonly outcome: WriteOutcome<Result> }[];
}
