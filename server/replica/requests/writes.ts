/**
 * Manages writes until they are answered: proposals of this node, for its clients or a follower,
 * and writes that were forwarded to the leader.
 *
 * Invariant: every callback is called exactly once, with a true outcome.
 */

import {
  type Clock,
  type CommandEntry,
  type Entry,
  type EntryId,
  encodeCommands,
  forEachCommand,
  type LogIndex,
  type MonotonicMs,
  type RaftNode,
} from "../../../raft/index.ts";
import type { Storage } from "../../../storage/index.ts";
import { COMMAND_BYTES_MAX, LONG_COMMAND_BYTES_MAX } from "../../platform/limits.ts";
import type { LongWork } from "../long-work/long-work.ts";
import type { Quota, ReplicatedMachine } from "../options.ts";
import type { Milestones, Refusal, WriteOutcome } from "../outcome.ts";
import type { Forward, ForwardResults, Transport } from "../peer/index.ts";
import { type CallRunner, Calls, type Waiting } from "./calls.ts";
import { CommandBatch, LIST_LEVEL } from "./command-batch.ts";
import { ExplainedWrites } from "./explained-writes.ts";
import { ForwardIntake, ForwardOrigin } from "./forwarder.ts";
import { HeldWrites } from "./held-writes.ts";
import { LongCommands, type LongRules } from "./long-commands.ts";
import { PendingProposals, type Waiter } from "./pending-proposals.ts";
import type { ResultRoom } from "./result-room.ts";
import type { Service } from "./service.ts";
import { type TrialRunner, Trials } from "./trials.ts";

interface Deps<Result> {
  readonly node: Pick<
    RaftNode,
    "role" | "term" | "leaderId" | "lastIndex" | "isLeaderChanging" | "uncommittedBytes" | "propose"
  >;
  readonly storage: Pick<Storage, "hasRoom">;
  readonly machine: Pick<ReplicatedMachine<unknown>, "featureLevel">;
  readonly clock: Pick<Clock, "now">;
  readonly self: { readonly id: number; readonly incarnation: number };
  readonly wallClock: () => number;
  readonly requestTimeoutMs: number;
  readonly appliedIndex: LogIndex;
  readonly accepts: (command: Uint8Array, featureLevel: number) => boolean;
  readonly quota: Quota | undefined;
  readonly calls?: CallRunner<Result> | undefined;
  readonly trials?: TrialRunner | undefined;
  readonly longRules?: LongRules<Result> | undefined;
  readonly longWork: Pick<LongWork, "attempt" | "isRested" | "beganAt">;
  readonly grace: Pick<LongWork["grace"], "leasesEndBy">;
  /** For timeouts (../long-work/). */
  readonly requestClock: Pick<Clock, "now">;
  readonly service: Service;
  readonly room: Pick<ResultRoom, "bytes">;
  /** Asks the loop for a turn. */
  readonly askTurn: () => void;
}

type Done<Result> = (outcome: WriteOutcome<Result>) => void;

/** The additional size of a command in the log. */
const RECORD_BYTES = 64;
const LONG_PATIENCE_PART = 3 / 4;

export class Writes<Result> {
  readonly #deps: Deps<Result>;
  /** The commands of this turn that are not proposed yet. */
  readonly #batch = new CommandBatch<Result>();
  /** The size of this turn's commands in the log, which the storage does not know yet. */
  #bytesOfTurn = 0;
  /** Whether a client asked for the milestones of a write in the batch. */
  #isExplained = false;
  readonly explained = new ExplainedWrites();
  readonly #held = new HeldWrites<Result>();
  readonly #proposals: PendingProposals<Result>;
  readonly #origin: ForwardOrigin<Result>;
  readonly #intake: ForwardIntake<Result>;
  readonly #calls: Calls<Result>;
  readonly #trials: Trials;
  readonly #long: LongCommands<Result>;
  /** Writes that wait until the calls before them have run alone. */
  #behindCalls: Waiting<Result>[] = [];
  #appliedIndex: LogIndex;

  constructor(deps: Deps<Result>) {
    this.#deps = deps;
    this.#appliedIndex = deps.appliedIndex;
    const answer = (waiter: Waiter<Result>, outcome: WriteOutcome<Result>): void =>
      this.#answer(waiter, outcome);
    const { longRules: rules, longWork, room, service, askTurn } = deps;
    const defer = (command: Uint8Array, waiter: Waiter<Result>): void =>
      this.#addLong(command, waiter);
    this.#calls = new Calls({ runner: deps.calls, longWork, room, answer, defer, askTurn });
    this.#long = new LongCommands({
      ...{ rules, longWork, calls: this.#calls, room, service, answer, askTurn },
      refusalOf: (command) => service.distrust ?? this.#refusalOf(command, LONG_COMMAND_BYTES_MAX),
      propose: (part, done, asOf) => this.#proposeAlone(part, done, asOf),
    });
    this.#trials = new Trials(deps.trials);
    this.#origin = new ForwardOrigin(deps.self, deps.appliedIndex, {
      isCall: (command) => this.#calls.isCall(command),
      endedBy: (entry) => rules?.endedBy(entry),
    });
    this.#intake = new ForwardIntake(deps.self.id);
    this.#proposals = new PendingProposals((waiter, outcome) => this.#answer(waiter, outcome));
  }

  /** The number of waiting entries and commands, here or at the leader. */
  get size(): number {
    const calls = this.#calls.size + this.#behindCalls.length + this.#long.size;
    return calls + this.#batch.size + this.#held.size + this.#proposals.size + this.#origin.size;
  }

  /** The number of processes whose forwarded writes are counted. */
  get remembered(): number {
    return this.#intake.remembered;
  }

  get longRoomBytes(): number {
    return this.#long.roomBytes;
  }

  // ---- From clients and peers ------------------------------------------------------------------

  submit(command: Uint8Array, forward: boolean, done: Done<Result>, milestones?: Milestones): void {
    if (milestones === undefined) {
      this.#submit(command, forward, done, undefined);
      return;
    }
    const { clock } = this.#deps;
    milestones.takenMs = clock.now();
    const noted = (outcome: WriteOutcome<Result>): void => {
      milestones.endedMs = clock.now();
      done(outcome);
    };
    this.#submit(command, forward, noted, milestones);
  }

  #submit(
    command: Uint8Array,
    forward: boolean,
    done: Done<Result>,
    milestones: Milestones | undefined,
  ): void {
    const { service, accepts, machine } = this.#deps;
    this.#giveBackStale();
    if (!accepts(command, machine.featureLevel)) done(service.writeRefusal("upgrading"));
    else if (this.#long.isTooLarge(command)) done(service.writeRefusal("too-large"));
    else if (service.isStopping) done(this.#stoppingRefusal(forward));
    else if (service.distrust !== undefined) done(service.writeRefusal(service.distrust));
    else if (this.#mayPropose && !this.#isSettling) {
      this.#takeWaiting();
      this.#origin.overtake();
      this.#take(command, { kind: "local", forward, done, milestones });
    } else if (!forward) this.#holdOrRefuse(command, done, milestones);
    else if (!this.#origin.hasRoomFor(command)) done(service.writeRefusal("overloaded"));
    else this.#queue(command, done);
  }

  /**
   * A leader that is transferring leadership appends nothing more; new writes are for the next one.
   */
  get #mayPropose(): boolean {
    const { node } = this.#deps;
    return node.role === "leader" && !node.isLeaderChanging;
  }

  /**
   * Whether this node has just become the leader, and does not know the outcome of the writes that
   * it had forwarded to the previous one. They came first, so its own writes wait until its first
   * entry is applied.
   */
  get #isSettling(): boolean {
    const { node } = this.#deps;
    return node.role === "leader" && this.#origin.awaitsFate(node.term);
  }

  /** Clients that may use another node get the leader's address, if it is known. */
  #stoppingRefusal(forward: boolean): WriteOutcome<Result> {
    const { node, self, service } = this.#deps;
    const isElsewhere = node.leaderId !== 0 && node.leaderId !== self.id;
    return service.writeRefusal(!forward && isElsewhere ? "not-leader" : "stopping");
  }

  /** Holds a write that must not be forwarded while this node cannot propose it. */
  #holdOrRefuse(command: Uint8Array, done: Done<Result>, milestones?: Milestones): void {
    const { node, requestClock: clock, service, askTurn } = this.#deps;
    if (!node.isLeaderChanging && !this.#isSettling) done(service.writeRefusal("not-leader"));
    else if (!this.#held.hasRoomFor(command)) done(service.writeRefusal("overloaded"));
    else {
      const patientUntilMs = clock.now() + service.patienceMs;
      this.#held.hold({ command, done, milestones, patientUntilMs });
      askTurn();
    }
  }

  /**
   * Accepts the writes of a follower, only in the term for which they were sent
   * (docs/design/members.md), and only from members.
   */
  takeForward(message: Forward, isGuest: boolean): void {
    if (!this.#intake.admit(message)) return;
    const { node, machine, accepts, service } = this.#deps;
    const { from, originIncarnation: incarnation } = message;
    const isMeant = !isGuest && node.role === "leader" && node.term === message.leaderTerm;
    for (const { id, command } of message.requests) {
      if (isMeant && service.distrust === "disputed") {
        this.#intake.answer(from, incarnation, id, service.writeRefusal("disputed"));
      } else if (isMeant && service.isOpen && accepts(command, machine.featureLevel)) {
        this.#take(command, { kind: "forwarded", from, incarnation, id });
      } else {
        this.#intake.answer(from, incarnation, id, service.writeRefusal("no-leader"));
      }
    }
  }

  results(message: ForwardResults<Result>): void {
    this.#origin.results(message, this.#deps.requestClock.now());
  }

  linkLost(peer: number): void {
    this.#origin.linkLost(peer, this.#deps.requestClock.now());
  }

  linkBack(peer: number): void {
    this.#origin.linkBack(peer);
  }

  // ---- From the loop ---------------------------------------------------------------------------

  tick(nowMs: MonotonicMs): void {
    this.#proposals.expire(nowMs);
    this.explained.forgetBefore(this.#deps.clock.now() - this.#deps.requestTimeoutMs);
    this.#origin.tick(nowMs);
    const { node, service, askTurn } = this.#deps;
    for (const { done } of this.#held.expire(nowMs)) done(service.writeRefusal("no-leader"));
    for (const { waiter } of [...this.#calls.take(nowMs), ...this.#long.take(nowMs)]) {
      this.#answer(waiter, service.writeRefusal("overloaded"));
    }
    if (this.#behindCalls.some(({ patientUntilMs }) => patientUntilMs <= nowMs)) this.#goOn();
    if (this.#long.size > 0) askTurn();
    if (this.#mayPropose && this.#batch.size === 0) this.#long.dropLeftovers();
    if (node.isLeaderChanging) return;
    if (this.#held.size > 0 || (this.#origin.hasWaiting && node.leaderId !== 0)) askTurn();
  }

  startTurn(transport: Pick<Transport<Result>, "forward" | "isBehindWithResults">): void {
    const { node } = this.#deps;
    this.#giveBackStale();
    this.#releaseHeld();
    if (this.#mayPropose) {
      if (!this.#isSettling) {
        this.#takeWaiting();
        if (this.#long.size > 0) this.#long.advance();
        // The loop asks for another turn meanwhile.
        if (this.#calls.size > 0 && transport.isBehindWithResults?.() !== true) this.#runCalls();
      }
      this.#propose();
    } else if (node.role !== "leader")
      this.#origin.flush(node.leaderId, node.term, (message) => transport.forward(message));
    // The storage gets all of them before other input arrives.
    this.#bytesOfTurn = 0;
  }

  endTurn(transport: Transport<Result>): void {
    this.#intake.flush((message) => transport.forwardResults(message));
  }

  commandApplied(entry: CommandEntry, ordinal: number, result: Result): void {
    const deferral = this.#deps.longRules?.deferralOf(result);
    if (deferral === undefined) {
      this.#proposals.applied(entry.index, entry.term, ordinal, result);
      return;
    }
    const waiter = this.#proposals.take(entry.index, entry.term, ordinal);
    if (waiter === undefined) return;
    forEachCommand(entry.data, (command, at) => {
      if (at !== ordinal) return;
      if (!this.#mayPropose || this.#deps.node.term !== entry.term) this.#return(command, waiter);
      else if (deferral === "long") this.#addLong(command, waiter);
      else this.#take(command, waiter);
    });
  }

  levelProposed(id: EntryId): void {
    this.#trials.levelProposed(id);
  }

  entriesApplied(entries: readonly Entry[]): void {
    this.#appliedIndex = entries.at(-1)?.index ?? this.#appliedIndex;
    this.#origin.applied(entries, this.#deps.requestClock.now());
    const isCallDue =
      this.#calls.needsAlone && this.#trials.isAllApplied(this.#deps.node, this.#appliedIndex);
    if (this.#origin.hasWaiting || this.#held.size > 0 || isCallDue) this.#deps.askTurn();
    if (this.#proposals.size === 0) return;
    for (const entry of entries) {
      if (entry.type !== "command") this.#proposals.replaced(entry.index);
    }
    this.#proposals.overtaken(entries.at(-1)?.term ?? 0);
  }

  /** A snapshot has set the state to `index`; the entries before it are not known individually. */
  snapshotInstalled(index: LogIndex): void {
    this.#appliedIndex = index;
    this.#proposals.skipped(index);
    this.#origin.snapshotInstalled(index);
  }

  /** Refuses new writes, and finishes the current ones. */
  stop(): void {
    this.#origin.stop(this.#deps.service.writeRefusal("stopping"));
  }

  abandon(): void {
    this.#giveBack();
    const refusal = this.#deps.service.writeRefusal("stopping");
    for (const { done } of this.#held.take()) done(refusal);
    this.#proposals.abandon();
    this.#origin.abandon();
  }

  // ---- Helpers ---------------------------------------------------------------------------------

  #queue(command: Uint8Array, done: Done<Result>): void {
    const { requestClock, service, requestTimeoutMs, askTurn } = this.#deps;
    const nowMs = requestClock.now();
    const timeoutMs = requestTimeoutMs + this.#long.stagingMsOf(command);
    this.#origin.queue(command, nowMs + service.patienceMs, nowMs + timeoutMs, done);
    askTurn();
  }

  /** Writes that waited for a leader before this node became it go before new ones. */
  #takeWaiting(): void {
    if (!this.#origin.hasWaiting) return;
    const waiting = this.#origin.takeWaiting();
    if (waiting.length > 0) this.#origin.overtake();
    for (const { command, done } of waiting) {
      this.#take(command, { kind: "local", forward: true, done });
    }
  }

  /**
   * Handles the held writes as if they came now, because the leader is known, or will not be soon.
   */
  #releaseHeld(): void {
    if (this.#held.size === 0 || this.#deps.node.isLeaderChanging || this.#isSettling) return;
    for (const { command, done, milestones } of this.#held.take()) {
      this.#submit(command, false, done, milestones);
    }
  }

  /** Returns commands that were accepted in another term to the front of the queue for a leader. */
  #giveBackStale(): void {
    const hasCalls = this.#calls.size + this.#behindCalls.length + this.#long.size > 0;
    if (this.#batch.size === 0 && !(hasCalls && !this.#mayPropose)) return;
    if (!this.#mayPropose || this.#deps.node.term !== this.#batch.term) this.#giveBack();
  }

  #giveBack(): void {
    const { commands, waiters } = this.#batch.take();
    const behind = this.#behindCalls.splice(0);
    const left = commands.map((command, at) => ({ command, waiter: waiters[at] }));
    const earlier = [...this.#long.take(), ...this.#calls.take()];
    for (const { command, waiter } of [...earlier, ...left, ...behind]) {
      if (waiter !== undefined) this.#return(command, waiter);
    }
  }

  /** This node does not propose a command that it had accepted. */
  #return(command: Uint8Array, waiter: Waiter<Result>): void {
    if (waiter.kind === "forwarded") {
      this.#answer(waiter, this.#deps.service.writeRefusal("no-leader"));
    } else if (waiter.forward) this.#queue(command, waiter.done);
    else this.#holdOrRefuse(command, waiter.done, waiter.milestones);
  }

  /** Refused before its origin gives up, so that the client knows that nothing was done. */
  #addLong(command: Uint8Array, waiter: Waiter<Result>): void {
    const { requestClock, requestTimeoutMs } = this.#deps;
    const patientUntilMs = requestClock.now() + LONG_PATIENCE_PART * requestTimeoutMs;
    this.#long.add({ command, waiter, patientUntilMs });
  }

  /** Accepts a command on the leader, to be proposed with the others of this turn. */
  #take(command: Uint8Array, waiter: Waiter<Result>): void {
    const { node, requestClock: clock, requestTimeoutMs, service, longRules } = this.#deps;
    const isCall = this.#calls.isCall(command);
    if (longRules?.isLarge(command) === true) this.#addLong(command, waiter);
    else if (isCall || this.#trials.isNeeded(command, node.term)) {
      const patientUntilMs = clock.now() + requestTimeoutMs;
      this.#calls.add({ command, waiter, patientUntilMs, needsTrial: !isCall });
    } else if (this.#calls.needsAlone) {
      const patientUntilMs = clock.now() + service.patienceMs;
      this.#behindCalls.push({ command, waiter, patientUntilMs });
    } else this.#add(command, waiter);
  }

  /** Runs calls. If they need it, other writes wait until everything in the log is applied. */
  #runCalls(): void {
    const { node } = this.#deps;
    const isAlone = this.#batch.size === 0 && this.#trials.isAllApplied(node, this.#appliedIndex);
    if (isAlone) this.#trials.allApplied(node.term);
    const next = this.#calls.run(isAlone, this.#trials.areQuotasKnown(node.term));
    if (next === "trial") this.#runTrials();
    else if (next?.isLong === true) this.#long.proposeEffects(next.command, next.settle);
    else if (next !== undefined) {
      this.#add(next.command, { kind: "local", forward: false, done: next.settle });
    }
    if (!this.#calls.needsAlone) this.#goOn();
  }

  /** The commands that pass share one entry, so that nothing can come between them. */
  #runTrials(): void {
    const trial = this.#trials.begin();
    const refused: (readonly [Waiter<Result>, Refusal])[] = [];
    this.#calls.takeTrials(({ command, waiter }) => {
      if (trial?.isFull === true || !this.#batch.hasRoomFor(command)) return false;
      const refusal = this.#refusalOf(command) ?? trial?.refusalOf(command);
      if (refusal === undefined) this.#addToBatch(command, waiter);
      else refused.push([waiter, refusal]);
      return true;
    });
    const { service } = this.#deps;
    for (const [waiter, refusal] of refused) this.#answer(waiter, service.writeRefusal(refusal));
  }

  /** A quota among the waiting writes makes a trial necessary for some behind it. */
  #goOn(): void {
    const { node } = this.#deps;
    for (const { command, waiter } of this.#behindCalls.splice(0)) {
      if (this.#trials.isNeeded(command, node.term)) this.#take(command, waiter);
      else this.#add(command, waiter);
    }
  }

  #add(command: Uint8Array, waiter: Waiter<Result>): void {
    const refusal = this.#refusalOf(command);
    if (refusal === undefined) this.#addToBatch(command, waiter);
    else this.#answer(waiter, this.#deps.service.writeRefusal(refusal));
  }

  #addToBatch(command: Uint8Array, waiter: Waiter<Result>): void {
    const { node, machine, askTurn } = this.#deps;
    this.#trials.accepted(command);
    if (!this.#batch.hasRoomFor(command)) this.#propose();
    if (waiter.kind === "local" && waiter.milestones !== undefined) this.#isExplained = true;
    this.#batch.add(command, waiter, node.term);
    this.#bytesOfTurn += command.length + RECORD_BYTES;
    if (machine.featureLevel < LIST_LEVEL) this.#propose();
    askTurn();
  }

  #proposeAlone(command: Uint8Array, done: Done<Result>, asOf?: number): void {
    this.#propose();
    this.#add(command, { kind: "local", forward: false, done });
    this.#propose(asOf);
  }

  /** Proposes the accepted commands as one entry. */
  #propose(asOf?: number): void {
    if (this.#batch.size === 0) return;
    const { node, machine, clock, requestClock, wallClock, requestTimeoutMs, service } = this.#deps;
    const { commands, waiters } = this.#batch.take();
    const [only] = commands;
    const isOld = machine.featureLevel < LIST_LEVEL && only !== undefined;
    const nowMs = clock.now();
    const data = isOld ? only : encodeCommands(commands, wallClock(), this.#deps.grace.leasesEndBy);
    const proposed = node.propose(data, nowMs, asOf);
    if (proposed.kind === "appended") {
      const { index, term } = proposed.id;
      this.#trials.proposed(proposed.id);
      this.#proposals.add(index, term, waiters, requestClock.now() + requestTimeoutMs);
      if (this.#isExplained) this.explained.proposed(index, waiters, nowMs);
      this.#isExplained = false;
      return;
    }
    const reason = proposed.kind === "overloaded" ? "overloaded" : "no-leader";
    for (const waiter of waiters) this.#answer(waiter, service.writeRefusal(reason));
  }

  /** Why a leader refuses a command before it appends it, since the log cannot refuse anything. */
  #refusalOf(command: Uint8Array, bytesMax = COMMAND_BYTES_MAX): Refusal | undefined {
    const { node, storage, quota } = this.#deps;
    if (command.length > bytesMax) return "too-large";
    if (!storage.hasRoom(this.#bytesOfTurn + command.length)) return "disk-full";
    return quota?.admits(command, node.uncommittedBytes + this.#batch.bytes) === false
      ? "over-quota"
      : undefined;
  }

  #answer(waiter: Waiter<Result>, outcome: WriteOutcome<Result>): void {
    if (waiter.kind === "local") waiter.done(outcome);
    else this.#intake.answer(waiter.from, waiter.incarnation, waiter.id, outcome);
  }
}
