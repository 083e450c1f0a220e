/**
 * The main loop: the only place that calls Raft, the storage, the state machine and the network
 * together.
 *
 *   inbox -> node.step / tick / propose -> node.ready() -> send messages -> persist
 *         -> when durable: node.synced, send messagesAfterSync -> apply -> answer
 *
 * Each input only changes the Raft node and asks for a turn. The turn runs once all available input
 * was taken, so requests that arrive together are proposed, flushed and sent together. Requests
 * that arrive during a flush share the next one (group commit). A lone write has nothing to share,
 * so its steps follow each other at once (`hurry`).
 *
 * Invariants: nothing outside replica/ calls the RaftNode. Entries are encoded before any message
 * with them is sent. messagesAfterSync are sent only when their persist sequence is durable.
 */
import {
  assert,
  type Entry,
  type Envelope,
  type LogIndex,
  type LogRead,
  type MonotonicMs,
  type NodeId,
  type OnResult,
  type Ready,
  type SnapshotMetadata,
} from "../../raft/index.ts";
import {
  entryChecksum,
  type ReceivedSnapshot,
  type SnapshotDescription,
} from "../../storage/index.ts";
import { CommitNotice } from "./commit-notice.ts";
import { CommittedEntries } from "./committed-entries.ts";
import { Inbox } from "./inbox.ts";
import { MemberLog } from "./members/member-log.ts";
import type { MembershipView, ReplicaOptions } from "./options.ts";
import type { Parts } from "./parts.ts";
import type { Transport } from "./peer/index.ts";
import { PersistQueue } from "./persist-queue.ts";
import type { ExplainedWrites } from "./requests/explained-writes.ts";
import { logRole } from "./role-log.ts";
import { commandsWithin } from "./snapshots/snapshot-due.ts";
import { Ticker } from "./ticker.ts";
import { TurnTiming } from "./turn-timing.ts";

/**
 * After this many commands at once, their clients will send more. Turns then wait for more input,
 * and the commit index waits for the next append or tick.
 */
const BUSY_COMMANDS = 4;
/** A busy client also sends small batches, so only this many in a row show lone writes. */
const LONE_BATCHES = 8;
/** Such a flush leaves time to apply entries meanwhile, and watches must not wait for its end. */
const SLOW_FLUSH_MS = 2;

const ROOM_LOOK_MS = 2;
/**
 * A read takes several passes of the event loop, and must gain on the writes of those passes. It
 * ends with a whole batch, so with 4 MiB, a segment of the default size would need three reads.
 */
const READ_BACK_BYTES = 4.5 * 1024 * 1024;

export class Loop<Result> {
  readonly transport: Transport<Result>;
  readonly #options: ReplicaOptions<Result>;
  readonly #parts: Parts<Result>;
  readonly #persists = new PersistQueue();
  readonly #explained: ExplainedWrites;
  readonly #now: () => MonotonicMs;
  readonly #committed: CommittedEntries;
  readonly #inbox: Inbox<Result>;
  readonly #ticker: Ticker;
  readonly #memberLog: MemberLog;
  readonly #unsubscribe: (() => void) | undefined;
  #appliedIndex: LogIndex;
  #appliedChecksum: number;
  /** While the start replays the log, the last entry that the disk knows as committed. */
  #replayedTo: LogIndex | undefined;
  /** The applied index of which the listeners know. */
  #announcedIndex: LogIndex;
  readonly #listeners: (() => void)[] = [];
  readonly #timing: TurnTiming;
  readonly #commitNotice: CommitNotice;
  #isBusy = false;
  /** How many of the last applied batches in a row had fewer writes than `BUSY_COMMANDS`. */
  #smallBatches = LONE_BATCHES;
  #isTurning = false;
  /** Whether the last write of entries took `SLOW_FLUSH_MS` or more. */
  #isDiskSlow = false;
  #isApplyPostponed = false;
  #isClosed = false;
  #isAwaitingRoom = false;
  /** Since when a turn waits for the check of the lock. */
  #lockAskedAtMs: MonotonicMs | undefined;

  constructor(options: ReplicaOptions<Result>, parts: Parts<Result>, member: MembershipView) {
    this.#options = options;
    this.#parts = parts;
    this.#explained = parts.requests.writes.explained;
    this.#now = () => options.clock.now();
    const { node, restored } = parts;
    const { clock, timing } = options;
    const turn = (untilMs?: MonotonicMs): void => this.turn(untilMs);
    this.#timing = new TurnTiming(clock, turn);
    this.#commitNotice = new CommitNotice({ node, clock, tickMs: timing.tickMs, turn });
    this.#appliedIndex = restored.snapshot?.index ?? 0;
    this.#appliedChecksum = restored.snapshot?.entryChecksum ?? 0;
    this.#announcedIndex = this.#appliedIndex;
    this.#replayedTo = restored.hardState.commitIndex;
    this.#endReplayAt(this.#appliedIndex);
    const applier = {
      isLong: (entry: Entry) => options.machine.isLong?.(entry) === true,
      apply: (entries: readonly Entry[], isLong: boolean) => this.#apply(entries, isLong),
    };
    this.#committed = new CommittedEntries(applier, parts.longWork, () => this.askTurn());
    const configuration = restored.snapshot?.configuration ?? options.initialConfiguration;
    this.#memberLog = new MemberLog(options.log, configuration.members);
    this.#inbox = new Inbox(options, parts, this);
    this.transport = options.openTransport(this.#inbox, member);
    this.transport.setMembers(parts.acceptedCallers.members);
    this.#ticker = new Ticker(clock, timing, this.#inbox);
    this.#unsubscribe = options.onProgress?.(parts.longWork.own.progressed);
  }

  get appliedIndex(): LogIndex {
    return this.#appliedIndex;
  }

  /** The number of writes that are not durable yet. */
  get flushes(): number {
    return this.#persists.size;
  }

  /** The checksum of the last applied entry. */
  get appliedChecksum(): number {
    return this.#appliedChecksum;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Whether committed entries wait for the end of a flush, or else for the next turn. */
  get isApplyPostponed(): boolean {
    return this.#isApplyPostponed;
  }

  /** Whether ticks are rare now. */
  get isResting(): boolean {
    return this.#ticker.isResting;
  }

  /** After this call, the replica neither answers nor sends anything. */
  close(): void {
    this.#parts.requests.endTurn(this.transport);
    this.#isClosed = true;
    this.#parts.snapshotter.pace.startAll();
    this.#unsubscribe?.();
    this.#ticker.cancel();
    this.#commitNotice.cancel();
    this.#parts.longWork.close();
  }

  onAdvance(listener: () => void): void {
    this.#listeners.push(listener);
  }

  // ---- The turn --------------------------------------------------------------------------------

  /** `isLast`: see turn-timing.ts. */
  askTurn(isLast = false): void {
    this.#timing.ask(isLast);
  }

  connectionAccepted(): void {
    this.#timing.accepted();
  }

  get #hasLoneWrites(): boolean {
    return this.#smallBatches >= LONE_BATCHES;
  }

  /** Runs a turn at once if the node handles only one write. Otherwise asks for a turn. */
  hurry(): void {
    const { node } = this.#parts;
    const isTurnAhead = this.#isTurning || this.#timing.isAsked;
    // A leader expects more acknowledgements. Appends that follow should share a slow flush.
    const isLeader = node.role === "leader";
    const awaitsMore = isLeader ? node.commitIndex < node.lastIndex : this.#isDiskSlow;
    if (!this.#hasLoneWrites || isTurnAhead || awaitsMore || this.#persists.size > 0) {
      this.askTurn();
      return;
    }
    this.transport.flush?.();
    this.turn();
  }

  get #mayWork(): boolean {
    return !this.#isClosed && this.#options.machine.isPaused !== true;
  }

  /** Handles one Ready, and further ones until `untilMs` (turn-timing.ts). */
  turn(untilMs?: MonotonicMs): void {
    // A successor on this node's directory may have voted, so not even a heartbeat is answered.
    if (this.#options.lock?.isCertain() !== false) this.confirmedTurn(untilMs);
    else if (this.#lockAskedAtMs === undefined) {
      this.#lockAskedAtMs = this.#now();
      this.withLock(() => this.confirmedTurn());
    }
  }

  /** Runs `work` once the lock is confirmed, and never if the lock is lost. */
  withLock(work: () => void): void {
    const { lock } = this.#options;
    if (lock === undefined) work();
    else lock.confirm((isHeld) => isHeld && work());
  }

  /** Whether turns have waited so long for the lock that the others count this node as down. */
  get isStalled(): boolean {
    const askedAtMs = this.#lockAskedAtMs;
    const { electionTimeoutMs } = this.#options.timing;
    return askedAtMs !== undefined && this.#now() - askedAtMs >= electionTimeoutMs;
  }

  /** The caller must just have confirmed the lock. */
  confirmedTurn(untilMs: MonotonicMs = Number.NEGATIVE_INFINITY): void {
    this.#lockAskedAtMs = undefined;
    if (!this.#mayWork) return;
    this.#isTurning = true;
    const { node, requests, acceptedCallers, longWork } = this.#parts;
    longWork.startTurn();
    this.#parts.wallTime?.advance();
    requests.startTurn(this.transport);
    this.#workUntil(untilMs);
    longWork.endTurn();
    if (acceptedCallers.haveChanged) this.transport.setMembers(acceptedCallers.members);
    requests.endTurn(this.transport);
    this.#saveState();
    this.#announceAdvance();
    // A Ready contains only a few milliseconds of work. The next turn handles the rest of a long
    // backlog, so that heartbeats and reads need not wait for all of it.
    if (node.hasReady()) this.askTurn();
    else if (!this.#isBusy) this.#commitNotice.update();
    if (this.#ticker.isResting && !this.#inbox.isAtRest) this.#ticker.wake();
    this.#isTurning = false;
  }

  #workUntil(untilMs: MonotonicMs): void {
    const { node } = this.#parts;
    let hasReady = node.hasReady();
    do {
      const appliedBefore = this.#appliedIndex;
      if (hasReady) this.#handle(node.ready());
      else this.#applySome();
      if (this.#now() >= untilMs || this.#isApplyPostponed) return;
      hasReady = node.hasReady();
      if (!hasReady && this.#appliedIndex === appliedBefore) return;
    } while (this.#mayWork);
  }

  /** Begins a snapshot or a checkpoint if one is due, but never saves a state that may be wrong. */
  #saveState(): void {
    const { requests, snapshotter, stateGuard, checkpoints } = this.#parts;
    if (!stateGuard.trustsState) return;
    const reason = snapshotter.reasonNow(requests.reads.isCaughtUp);
    if (reason !== undefined) {
      snapshotter.take(this.#appliedIndex, this.#appliedChecksum, reason);
      checkpoints?.snapshotBegun();
    }
    if (snapshotter.isInstalling) return;
    checkpoints?.takeIfDue(this.#appliedIndex, this.#appliedChecksum);
  }

  #announceAdvance(): void {
    if (this.#announcedIndex === this.#appliedIndex) return;
    this.#announcedIndex = this.#appliedIndex;
    for (const tell of this.#listeners) tell();
  }

  /**
   * Handles the fields of a Ready in their order, which is part of its contract (raft/ready.ts).
   */
  #handle(ready: Ready): void {
    const { requests } = this.#parts;
    if (ready.softState !== undefined) logRole(this.#options, this.#parts, ready.softState);
    this.#parts.chain.append(ready.entries);
    this.#send(ready.messages);
    // The followers begin first, since their way to the disk is longer than this node's.
    if (ready.entries.length > 0 && this.#hasLoneWrites) this.transport.flush?.();
    if (ready.snapshot !== undefined) this.#install(ready.snapshot.index);
    this.#persist(ready);
    this.#committed.add(ready.committedEntries);
    if (this.#mayPostponeApply(ready)) this.#isApplyPostponed = true;
    else this.#applySome();
    for (const read of ready.logReads) this.#readBack(read);
    this.#parts.lag.ready(ready);
    requests.reads.ready(ready);
    if (ready.becameWhole) this.#becomeWhole();
    if (ready.overruledAt !== undefined) this.#parts.stateGuard.overruled(ready.overruledAt);
  }

  /**
   * An append also says that the entry before is committed. The leader waits for the
   * acknowledgement, so a follower applies that entry afterwards, unless a read waits.
   */
  #mayPostponeApply({ entries, messagesAfterSync, committedEntries }: Ready): boolean {
    if (!this.#hasLoneWrites || this.#isDiskSlow || this.#isApplyPostponed) return false;
    if (this.#persists.size !== 1) return false;
    if (entries.length === 0 || messagesAfterSync.length === 0) return false;
    return committedEntries.length > 0 && this.#parts.requests.reads.size === 0;
  }

  /** A small command may have a large result, so a leader applies no faster than it can answer. */
  #applySome(): void {
    this.#isApplyPostponed = false;
    if (this.#parts.catchUp.requests.isAwaiting) return;
    if (this.transport.isBehindWithResults?.() !== true) this.#committed.applySome();
    else if (!this.#isAwaitingRoom) {
      this.#isAwaitingRoom = true;
      this.#options.clock.after(ROOM_LOOK_MS, () => {
        this.#isAwaitingRoom = false;
        this.askTurn();
      });
    }
  }

  #send(messages: readonly Envelope[]): void {
    if (messages.length === 0) return;
    const isSnapshot = ({ message }: Envelope) => message.kind === "install-snapshot";
    if (!messages.some(isSnapshot)) {
      this.transport.send(messages);
      return;
    }
    this.transport.send(messages.filter((envelope) => !isSnapshot(envelope)));
    for (const envelope of messages.filter(isSnapshot)) this.#sendSnapshot(envelope);
  }

  /** Sends the newest snapshot beside the entries, to a follower that has asked for it. */
  sendCatchUp(to: NodeId): void {
    const { node } = this.#parts;
    const { snapshot, identity } = this.#options.storage;
    assert(snapshot !== undefined, "only an existing snapshot is offered");
    const { metadata } = snapshot;
    const { term, isRecovering } = node;
    const message = { kind: "install-snapshot", metadata } as const;
    const from = identity.nodeId;
    this.#sendSnapshot({ group: metadata.group, from, to, term, isRecovering, message });
  }

  #sendSnapshot(envelope: Envelope): void {
    const { node, stateGuard, catchUp } = this.#parts;
    // If the state is wrong, a second replica with it could give it a majority.
    const source = stateGuard.trustsState ? this.#options.storage.openSnapshot() : undefined;
    if (source === undefined) {
      node.reportSnapshot(envelope.to, false);
      catchUp.offers.ended(envelope.to, this.#now());
      return;
    }
    // The newest file may be newer than the snapshot that the core named, so its own metadata is
    // sent.
    const { metadata } = source.description;
    this.#options.log.info(
      { event: "snapshot-sent", to: envelope.to, index: metadata.index },
      "sending a snapshot",
    );
    const message = { kind: "install-snapshot", metadata } as const;
    this.transport.sendSnapshot({ ...envelope, message }, source);
  }

  #persist(ready: Ready): void {
    const { persistSequence, messagesAfterSync, hardState, entries, mustSyncHardState } = ready;
    if (!ready.hasPersist && messagesAfterSync.length === 0) return;
    const writes = hardState !== undefined || entries.length > 0;
    const batch = { hardState, mustSyncHardState, entries };
    const start = (done: () => void): void =>
      this.#parts.snapshotter.pace.admit(batch, () => this.#options.storage.persist(batch, done));
    const begunMs = this.#now();
    this.#persists.push({
      start: writes ? start : undefined,
      barrier: false,
      finish: () => {
        if (this.#isClosed) return;
        if (entries.length > 0) this.#isDiskSlow = this.#now() - begunMs >= SLOW_FLUSH_MS;
        this.#parts.node.synced(persistSequence);
        this.#explained.durable(entries.at(-1)?.index ?? 0, this.#now);
        this.#send(messagesAfterSync);
        // On a follower, the next append usually says what is committed.
        if (this.#isApplyPostponed || this.#parts.node.hasReady()) this.hurry();
      },
    });
  }

  /** Reads entries from the disk, because a follower needs some that are no longer in memory. */
  #readBack(read: LogRead): void {
    const done = (entries: readonly Entry[]): void => {
      if (this.#isClosed) return;
      this.#parts.node.entriesRead(read, entries);
      this.askTurn();
    };
    this.#options.storage.readEntries(read.from, done, READ_BACK_BYTES);
  }

  /**
   * Replaces the log and the state with a received snapshot. No other write runs at the same time.
   */
  #install(index: LogIndex): void {
    const { node, snapshotter } = this.#parts;
    const received: ReceivedSnapshot = snapshotter.claim(index);
    const { metadata } = received.description;
    this.#restoring();
    this.#parts.chain.restart(metadata);
    this.#committed.clear();
    this.#persists.push({
      start: (done) => snapshotter.install(received, done),
      barrier: true,
      finish: () => {
        node.snapshotInstalled(metadata);
        this.#restored(metadata);
      },
    });
  }

  /**
   * Replaces only the state with a received snapshot, if this node lags and has the snapshot's
   * entries in its log. The node goes on storing and acknowledging entries meanwhile.
   */
  adoptIfUseful({ metadata }: SnapshotDescription): void {
    const { node, snapshotter, lag } = this.#parts;
    if (this.#isClosed || !lag.isLaggingFollower || !node.maySkipTo(metadata)) return;
    this.#restoring();
    this.#committed.skipThrough(metadata.index);
    snapshotter.adopt(snapshotter.claim(metadata.index), () => {
      this.#committed.resume();
      this.#restored(metadata);
    });
  }

  #restoring(): void {
    const { catchUp, checkpoints } = this.#parts;
    this.#endReplayAt(Number.POSITIVE_INFINITY);
    catchUp.requests.installing(this.#now());
    checkpoints?.replacingState();
  }

  #restored({ index, entryChecksum: checksum }: SnapshotMetadata): void {
    const { requests, changes, stateGuard, catchUp, lag } = this.#parts;
    this.#appliedIndex = index;
    this.#appliedChecksum = checksum;
    lag.applied(index);
    this.#parts.wallTime?.applied(index);
    requests.snapshotInstalled(index);
    changes.snapshotInstalled(index);
    stateGuard.restored();
    catchUp.requests.installed(this.#now());
    this.askTurn();
  }

  /**
   * Removes the mark of a recovering node. It must be gone from the disk before any message of this
   * node counts in a quorum again.
   */
  #becomeWhole(): void {
    const { node } = this.#parts;
    this.#options.storage.markWhole(() => {
      if (this.#isClosed) return;
      node.whole();
      this.#options.log.info(
        { event: "whole", term: node.term },
        "the log is complete again: voting and acknowledging",
      );
      this.askTurn();
    });
  }

  /** A node serves only after these entries, so no client meets work that the replay has left. */
  #endReplayAt(index: LogIndex): void {
    if (this.#replayedTo === undefined || index < this.#replayedTo) return;
    this.#replayedTo = undefined;
    this.#options.machine.setStarting?.(false);
  }

  /** Returns how many entries were applied. */
  #apply(offered: readonly Entry[], isLong: boolean): number {
    const { node, requests, snapshotter, changes, stateGuard, checkpoints } = this.#parts;
    const { machine } = this.#options;
    const revisionBefore = machine.revision;
    this.#explained.committed(offered.at(-1)?.index ?? 0, this.#now);
    const answer: OnResult<Result> = (entry, ordinal, result) => {
      requests.writes.commandApplied(entry, ordinal, result);
    };
    const fromMs = isLong ? this.#now() : 0;
    const count = isLong ? undefined : machine.applyShort?.(offered, answer);
    if (count === undefined) machine.apply(offered, answer, requests.writes.longRoomFor(offered));
    const entries = (count ?? Infinity) < offered.length ? offered.slice(0, count) : offered;
    const last = entries[entries.length - 1];
    assert(last !== undefined, "the first entry is applied");
    this.#appliedIndex = last.index;
    this.#appliedChecksum = entryChecksum(last);
    node.applied(last.index);
    this.#endReplayAt(last.index);
    const longWrites = isLong ? commandsWithin(this.#now() - fromMs) : 0;
    const writes = machine.revision - revisionBefore;
    const commandCount = snapshotter.applied(entries, writes, longWrites);
    checkpoints?.applied(commandCount + longWrites);
    this.#isBusy = commandCount >= BUSY_COMMANDS;
    // The pipelined writes or scripts of one connection are a single command.
    const isSmall = !this.#isBusy && writes + longWrites < BUSY_COMMANDS;
    this.#smallBatches = isSmall ? this.#smallBatches + 1 : 0;
    this.#parts.lag.applied(last.index);
    this.#parts.wallTime?.applied(last.index);
    this.#parts.catchUp.requests.applied(entries);
    requests.entriesApplied(entries, last.index);
    changes.applied(entries);
    this.#memberLog.applied(entries, requests.reads.isCaughtUp);
    stateGuard.applied(last.index, this.#options.clock.now());
    return entries.length;
  }
}
