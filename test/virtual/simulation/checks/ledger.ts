/**
 * The history that the whole cluster agreed on, as seen from outside: the only entry and the only
 * answer of every log index over all nodes and all time, the leader of each term, and the order in
 * which operations took effect. Everything that a node does is checked against it immediately.
 *
 * Every operation has a point in a single order. A write's point is its position in the log, and a
 * read's point is the index that its node had applied. The history is linearizable if each point is
 * after all operations that were answered before the operation began, and if each answer is what
 * the specification returns at that point. So it can be checked during the run, without a search.
 */

import {
  type CommandEntry,
  commandCount,
  type Entry,
  forEachCommand,
  leasesEndByOf,
  pauseBefore,
  wallClockOf,
} from "../../../../raft/index.ts";
import { decodeCommand } from "../../../../server/kv/2-commands/command/command-decoder.ts";
import { contentOf } from "../../../../server/kv/2-commands/command/envelope.ts";
import type { Victim } from "../../../../server/kv/2-commands/command/eviction.ts";
import {
  decodePart,
  requestIdOf,
  WIDE_VERSION,
} from "../../../../server/kv/2-commands/command/wide-command.ts";
import { FIXED_LIMITS } from "../../../../server/kv/3-execution/limits/limits.ts";
import type { SessionLimits } from "../../../../server/kv/3-execution/sessions/sessions.ts";
import {
  encodeOperation,
  type KvReader,
  type KvRecord,
  type KvResult,
  KvStateMachine,
  type OpenStore,
  type Operation,
  textOf,
} from "../../../../server/kv/index.ts";
import { LEVEL_7, LEVEL_13 } from "../../../../server/kv/testing/levels.ts";
import { isServed } from "../../../../server/platform/features.ts";
import type { WriteOutcome } from "../../../../server/replica/outcome.ts";
import { entryChecksum } from "../../../../storage/index.ts";
import type { IndexedMoment } from "../specification/indexes.ts";
import { LANE_QUEUE } from "../specification/lanes.ts";
import { isSamePage, isSameResult, isWhollySame } from "../specification/same.ts";
import { type Moment, Specification } from "../specification/specification.ts";
import { PlainStaging } from "../specification/staging.ts";
import type { Page, PageRequest, ShownPage, ShownRecord } from "../specification/versions.ts";
import { type Attempt, type Intent, jsonOf } from "../workload/operation.ts";
import { BANK, requireBalance } from "../workload/store-wishes.ts";
import { scopesIn } from "../workload/wording.ts";
import { AppliedBytes } from "./applied-bytes.ts";
import type { EarlyExpiry } from "./early-expiry.ts";
import { type Executing, GuardedRetries } from "./guarded-retries.ts";
import { requireFields } from "./held-fields.ts";
import { requireIndexes } from "./held-indexes.ts";
import { promised, require, Violation } from "./violation.ts";

interface Line {
  readonly entry: Entry;
  readonly checksum: number;
  /**
   * The store's revision after the entry. `compacted` is the oldest revision that can still be
   * read.
   */
  revision: number;
  compacted: number;
  /** Large values that were replaced up to this revision are gone. */
  dropped: number;
  /** The fields that were due by this cluster time are gone after the entry. */
  readonly fieldTime: number;
  /** The sum of all pauses up to this entry. */
  readonly pausedMs: number;
  /** The hash of the whole state after this entry, if a node computed it. */
  hash: string | undefined;
  /** The indexes after the entry. */
  indexes: IndexedMoment["indexes"];
  /** The results of its commands, in order. */
  readonly results: KvResult[];
}

/**
 * The maximum by which cluster time may be ahead of a perfect clock, apart from the drift of a
 * leader.
 */
const CLUSTER_TIME_SLACK_MS = 2;

export class Ledger {
  readonly specification: Specification;
  readonly appliedBytes = new AppliedBytes();
  readonly staging = new PlainStaging();
  readonly #limits: SessionLimits;
  readonly #earlyExpiry: EarlyExpiry | undefined;
  readonly #retries: GuardedRetries;
  readonly #attempts = new Map<number, Attempt>();
  readonly #lines: Line[] = [];
  readonly #leaders = new Map<number, number>();
  readonly #snapshots = new Map<number, string>();
  /** The entries that raised the feature level. */
  readonly #levels: { readonly index: number; readonly level: number }[] = [];
  /** The last entry that the specification has executed. */
  #told = 0;
  /** The last entry that it has ended. */
  #ended = 0;
  #expired = 0;
  #seen = 0;
  #judged = 0;

  constructor(limits: SessionLimits, earlyExpiry?: EarlyExpiry, builtPerStep?: number) {
    this.#earlyExpiry = earlyExpiry;
    this.#limits = limits;
    this.specification = new Specification(limits);
    if (builtPerStep !== undefined) this.specification.indexes.builtPerStep = builtPerStep;
    this.#retries = new GuardedRetries(this.specification);
  }

  /** The highest index that any node has applied. */
  get lastIndex(): number {
    return this.#lines.length;
  }

  /** The latest point that any client has seen. */
  get seen(): number {
    return this.#seen;
  }

  /** The store's revision at that point. */
  get seenRevision(): number {
    return this.#lines[this.#seen - 1]?.revision ?? 0;
  }

  /** No request that begins now may see a field that was due by this cluster time. */
  get seenFieldTime(): number {
    return this.#lines[this.#seen - 1]?.fieldTime ?? 0;
  }

  /** The cluster time of the last entry that any node has applied. */
  get time(): number {
    return this.#lines.at(-1)?.entry.time ?? 0;
  }

  /** The number of operations whose answers were checked against the order. */
  get judged(): number {
    return this.#judged;
  }

  /** False until the founders have met. */
  get isServed(): boolean {
    return isServed(this.featureLevel);
  }

  /** The highest feature level in the log so far. */
  get featureLevel(): number {
    return this.#levels.at(-1)?.level ?? 0;
  }

  /** The number of records that expired. */
  get expired(): number {
    return this.#expired;
  }

  get terms(): number {
    return this.#leaders.size;
  }

  leaderOf(term: number): number | undefined {
    return this.#leaders.get(term);
  }

  begin(intent: Intent, floor: number, author = 0): Attempt {
    const id = this.#attempts.size + 1;
    const open = { outcome: "pending", index: 0, ordinal: 0 } as const;
    const attempt: Attempt = { id, intent, author, floor, ...open };
    this.#attempts.set(id, attempt);
    this.#earlyExpiry?.sent(id);
    return attempt;
  }

  /** Returns where a client's command was executed; 0 if nowhere yet, or if it is a call. */
  indexOf(command: Uint8Array): number {
    return this.#attempts.get(attemptIdOf(command))?.index ?? 0;
  }

  /** Checks election safety (section 5.2): each term has at most one leader. */
  led(nodeId: number, term: number): void {
    const known = this.#leaders.get(term);
    if (known === nodeId) return;
    promised(
      "two-leaders",
      known === undefined,
      () => `nodes ${known} and ${nodeId} both lead term ${term}`,
    );
    this.#leaders.set(term, nodeId);
  }

  /** Checks state-machine safety (section 5.4.3) before a node applies an entry. */
  admit(nodeId: number, entry: Entry): void {
    const { index } = entry;
    const checksum = entryChecksum(entry);
    const known = this.#lines[index - 1];
    if (known !== undefined) {
      // The checksum covers the previous entry, so equal checksums mean that the logs are equal up
      // to here.
      promised(
        "lost-write",
        known.entry.term === entry.term && known.checksum === checksum,
        () =>
          `node ${nodeId} applies another entry at ${index}: term ${entry.term}, ` +
          `others term ${known.entry.term}`,
      );
      return;
    }
    require(index === this.#lines.length + 1, () =>
      `node ${nodeId} applies ${index}, nobody applied what is before`);
    const before = this.#lines.at(-1);
    require(before === undefined || before.entry.time <= entry.time, () =>
      `cluster time runs back at ${index}: ${before?.entry.time} to ${entry.time}`);
    const pauseMs = this.featureLevel >= LEVEL_13 ? pauseBefore(entry, this.time) : 0;
    const pausedMs = (before?.pausedMs ?? 0) + pauseMs;
    this.#earlyExpiry?.applied(entry, entry.time - pausedMs);
    this.#lines.push({
      entry,
      checksum,
      revision: 0,
      compacted: 0,
      dropped: 0,
      fieldTime: beginsWithEffects(entry) ? (before?.fieldTime ?? 0) : entry.time,
      pausedMs,
      hash: undefined,
      indexes: [],
      results: [],
    });
    if (entry.type === "feature-level") this.#levels.push({ index, level: entry.level });
  }

  /** Checks the result of a command against the specification and against all other nodes. */
  executed(node: Executing, entry: CommandEntry, ordinal: number, result: KvResult): void {
    const nodeId = node.id;
    this.#tellThrough(entry.index);
    const line = this.#lineAt(entry.index);
    const expected = line.results[ordinal];
    if (expected !== undefined) {
      promised(
        "state-mismatch",
        isSameResult(expected, result) || this.#retries.allowsOther(expected, result, node),
        () =>
          `node ${nodeId} answers ${entry.index} with ${show(result)}, others ${show(expected)}`,
      );
      return;
    }
    require(ordinal === line.results.length, () => `a command of ${entry.index} is left out`);
    const command = commandAt(entry, ordinal);
    if (!isEffects(command)) this.specification.expireSparedFields(entry.time);
    const part = decodePart(command);
    const whole = part === undefined ? command : this.staging.add(part);
    // A leader drops the parts of a command that it gave up with an empty one.
    if (whole !== undefined && whole.length > 0) {
      require(part === undefined || result.kind !== "deferred", () =>
        `the long entry ${entry.index} is deferred again`);
      this.#execute(node, entry, whole, result);
    }
    line.results.push(result);
    this.#mark(line);
  }

  #execute(node: Executing, entry: CommandEntry, command: Uint8Array, result: KvResult): void {
    const compaction = compactionIn(command);
    const closed = attemptIdOf(command) === 0 ? sessionClosedIn(command) : undefined;
    const victims = victimsIn(command);
    const scopes = scopesIn(command);
    const tidying = tidyingIn(command);
    const own =
      closed === undefined
        ? ownSystemWriteIn(command)
        : ({ kind: "close-session", session: closed } as const);
    if (compaction?.kind === "compact") this.specification.compact(compaction.revision);
    else if (compaction !== undefined) this.specification.dropValues(compaction.revision);
    else if (victims !== undefined) this.#evict(entry, victims, result);
    else if (scopes !== undefined) {
      if (result.kind !== "deferred") this.specification.removeDue(scopes, this.#momentOf(entry));
    } else if (tidying !== undefined) {
      const moment = { ...this.#momentOf(entry), reader: node.reader };
      this.specification.execute(
        { kind: "operation", operation: tidying, stamp: undefined },
        moment,
        result,
      );
    } else if (own === undefined) this.#judge(node, entry, command, result);
    else {
      const expected = this.specification.execute(own, this.#momentOf(entry), result);
      promised(
        "state-mismatch",
        isSameResult(expected, result),
        () =>
          `a node's own ${own.kind} at ${entry.index}: ${show(result)}, right is ${show(expected)}`,
      );
    }
  }

  /** The specification decides which victims go, so any other loss makes the states differ. */
  #evict({ index }: CommandEntry, victims: readonly Victim<string>[], result: KvResult): void {
    const expected = this.specification.evict(victims);
    promised(
      "lost-write",
      isSameResult(expected, result),
      () => `a leader evicts at ${index}: ${show(result)}, right is ${show(expected)}`,
    );
  }

  /**
   * Checks a command when the first node executes it. It must have been sent, and be in the log
   * only once, apart from earlier copies that were deferred and did nothing.
   */
  #judge(node: Executing, entry: CommandEntry, command: Uint8Array, result: KvResult): void {
    const attempt = this.#attempts.get(attemptIdOf(command));
    require(attempt !== undefined, () => `the command at ${entry.index} was never sent`);
    promised(
      "duplicate-execution",
      attempt.index === 0,
      () => `attempt ${attempt.id} stands in the log twice: ${attempt.index} and ${entry.index}`,
    );
    const { intent, author } = attempt;
    const moment = { ...this.#momentOf(entry), isEffects: isEffects(command), reader: node.reader };
    if (result.kind === "deferred") {
      this.specification.defer(author, intent, moment);
      return;
    }
    promised(
      "not-linearizable",
      attempt.outcome !== "not-applied",
      () =>
        `attempt ${attempt.id} was answered as not applied and stands in the log at ${entry.index}`,
    );
    promised(
      "not-linearizable",
      entry.index > attempt.floor,
      () =>
        `attempt ${attempt.id} takes effect at ${entry.index}, it was begun after ${attempt.floor}`,
    );
    this.#earlyExpiry?.stamped(attempt.id, entry, entry.time - this.#lineAt(entry.index).pausedMs);
    attempt.index = entry.index;
    attempt.ordinal = this.#lineAt(entry.index).results.length;
    const expected = this.specification.executeFor(author, intent, moment, result);
    promised(
      "not-linearizable",
      isSameResult(expected, result),
      () =>
        `node ${node.id} answers ${show(attempt.intent)} at ${entry.index} with ${show(result)}, ` +
        `right is ${show(expected)}`,
    );
    this.#retries.executed(intent, entry.index, result, node);
  }

  /** Follows the entries that a node has applied, including those without a command. */
  applied(entries: readonly Entry[]): void {
    this.#tellThrough(entries.at(-1)?.index ?? 0);
    this.#endEntry();
  }

  /** Each entry begins only once, because its stamp alone may change the state. */
  #tellThrough(index: number): void {
    while (this.#told < index) {
      this.#endEntry();
      this.#told += 1;
      const line = this.#lineAt(this.#told);
      if (line.entry.type === "noop") this.staging.drop();
      const sparesFields = beginsWithEffects(line.entry);
      this.#expired += this.specification.begin({ ...this.#momentOf(line.entry), sparesFields });
      this.#mark(line);
    }
  }

  #endEntry(): void {
    if (this.#ended === this.#told) return;
    this.#ended = this.#told;
    const line = this.#lineAt(this.#told);
    const { entry } = line;
    const isTimeAlone =
      entry.type === "command" ? commandCount(entry.data) === 0 : entry.type === "time";
    line.indexes = this.specification.indexes.end(isTimeAlone, entry.time);
  }

  #mark(line: Line): void {
    line.revision = this.specification.revision;
    line.compacted = this.specification.compactedRevision;
    line.dropped = this.specification.droppedRevision;
  }

  #momentOf(entry: Entry): Moment {
    const level = this.#levels.findLast(({ index }) => index < entry.index)?.level ?? 0;
    const named = entry.type === "command" ? leasesEndByOf(entry) : 0;
    const leasesEndBy = level < LEVEL_7 || entry.type === "time" ? undefined : named;
    const { pausedMs } = this.#lineAt(entry.index);
    return { time: entry.time, wallMs: wallClockOf(entry), level, leasesEndBy, pausedMs };
  }

  /** Checks the state of a node that has applied all entries up to `index`. */
  reached(nodeId: number, index: number, revision: number, hash: string): void {
    const line = this.#lineAt(index);
    promised(
      "state-mismatch",
      line.revision === revision,
      () => `node ${nodeId} is at revision ${revision} after ${index}, right is ${line.revision}`,
    );
    const known = line.hash;
    promised(
      "state-mismatch",
      known === undefined || known === hash,
      () => `node ${nodeId} has state ${hash} after ${index}, others ${known}`,
    );
    line.hash = hash;
  }

  /** Checks the outcome that a node reported to a client. */
  told(attempt: Attempt, outcome: WriteOutcome): void {
    attempt.outcome = outcome.kind;
    if (outcome.kind === "applied") this.answered(attempt, outcome.result);
    if (outcome.kind !== "not-applied") return;
    promised(
      "not-linearizable",
      attempt.index === 0,
      () =>
        `attempt ${attempt.id} stands in the log at ${attempt.index} and is answered not-applied`,
    );
  }

  /** Checks an answer that a client received. */
  answered(attempt: Attempt, result: KvResult): void {
    promised(
      "lost-write",
      attempt.index !== 0,
      () => `attempt ${attempt.id} was answered and never applied`,
    );
    const expected = this.#lineAt(attempt.index).results[attempt.ordinal];
    promised(
      "not-linearizable",
      expected !== undefined && this.#retries.wasGiven(expected, result),
      () => `attempt ${attempt.id} was answered ${show(result)}, applied as ${show(expected)}`,
    );
    this.#seen = Math.max(this.#seen, attempt.index);
    this.#judged += 1;
  }

  /** Checks a record that a client read from a node. */
  read(key: string, record: KvRecord | undefined, point: number, revision: number): void {
    const line = this.#lines[point - 1];
    promised(
      "not-linearizable",
      (line?.revision ?? 0) === revision,
      () => `a read at ${point} shows revision ${revision}, right is ${line?.revision}`,
    );
    const expected = this.specification.recordAt(key, revision);
    promised(
      "not-linearizable",
      isWhollySame(expected, record),
      () =>
        `a read of ${key} at revision ${revision} shows ${show(record)}, right is ${show(expected)}`,
    );
    this.#judged += 1;
  }

  /**
   * Checks the answer to a request for a past revision. The node had applied all entries up to
   * `point`.
   */
  askedFor(revision: number, point: number, answer: "known" | "compacted" | "ahead"): void {
    const { compacted, revision: newest } = this.#lineAt(point);
    const right = revision < compacted ? "compacted" : revision > newest ? "ahead" : "known";
    promised(
      "not-linearizable",
      answer === right,
      () =>
        `revision ${revision} is ${answer} at ${point}, right is ${right}: history has ` +
        `${compacted} to ${newest}`,
    );
    this.#judged += 1;
  }

  /**
   * Checks a range of keys that a client received. All of it must be the state at the one revision
   * that the page names. This checks the keys together, which a search by key cannot do. Returns
   * the correct page. `point` is the last entry that the node had applied, for a page of the past.
   */
  listed(
    request: PageRequest,
    page: ShownPage,
    revision: number,
    revisionMin: number,
    point?: number,
  ): Page {
    const newest = this.specification.revision;
    promised(
      "not-linearizable",
      revision >= revisionMin && revision <= newest,
      () => `a list is of revision ${revision}, right is from ${revisionMin} to ${newest}`,
    );
    const dropped = point === undefined ? 0 : this.#lineAt(point).dropped;
    const expected = this.specification.pageAt(request, revision, dropped);
    promised(
      "not-linearizable",
      isSamePage(expected, page),
      () =>
        `a list ${jsonOf(request)} at revision ${revision} shows ${jsonOf(page)}, ` +
        `right is ${jsonOf(expected)}`,
    );
    const isWholeBank = request.start === BANK && request.prefix === BANK && page.isLast;
    if (isWholeBank) requireBalance(page.items.map(({ record }) => record));
    this.#judged += 1;
    return expected;
  }

  /** Checks a record that a client received without the revision at which it was read. */
  shown(key: string, record: ShownRecord | undefined, revisionMin: number): void {
    promised(
      "not-linearizable",
      this.specification.everHeld(key, record, revisionMin),
      () => `${key} was never ${show(record)} from revision ${revisionMin} on`,
    );
    this.#judged += 1;
  }

  /** Checks that a linearizable read sees everything that was answered before it began. */
  readIsFresh(point: number, floor: number): void {
    promised(
      "not-linearizable",
      point >= floor,
      () => `a read was made at ${point}, it was begun after ${floor}`,
    );
    this.#seen = Math.max(this.#seen, point);
  }

  /**
   * Checks that snapshots of the same index are equal on all nodes, and are restored as they were
   * saved.
   */
  snapshot(nodeId: number, index: number, hash: string): void {
    const known = this.#snapshots.get(index);
    promised(
      "state-mismatch",
      known === undefined || known === hash,
      () => `node ${nodeId} has another state at ${index} than others`,
    );
    this.#snapshots.set(index, hash);
  }

  /** Checks the hashes of a node, and counts its deadlines by where the state comes from. */
  holdsFields(nodeId: number, reader: KvReader, source: string): void {
    const { hashes, fieldTally } = this.specification;
    fieldTally.count(`fields: deadlines in ${source}`, requireFields(nodeId, reader, hashes));
  }

  /** Returns what the indexes are after an entry. */
  indexedAt(index: number): IndexedMoment {
    const { indexes = [], revision = 0, entry } = this.#lines[index - 1] ?? {};
    return { indexes, revision, time: entry?.time ?? 0 };
  }

  /** Checks the indexes of a node. `isRestored`: the node has not computed them itself. */
  holdsIndexes(nodeId: number, index: number, reader: KvReader, isRestored: boolean): void {
    // Equal hashes show that the other nodes have the same entries as the first.
    if (!isRestored && this.#lineAt(index).hash !== undefined) return;
    const { indexes } = this.specification;
    const moment = this.indexedAt(index);
    requireIndexes(`node ${nodeId} after ${index}`, reader, indexes, moment);
    if (isRestored)
      for (const { state } of moment.indexes) indexes.tally.count(`indexes: restored, ${state}`);
  }

  /** The number of sessions after the latest entry. */
  get sessionCount(): number {
    return this.specification.sessionsAt(this.time);
  }

  /** Returns the stored size of the log entries after `from`, up to and including `through`. */
  bytesBetween(from: number, through: number): number {
    let bytes = 0;
    for (let at = Math.max(0, from); at < through; at += 1) {
      bytes += this.#lines[at]?.entry.encoded?.length ?? 0;
    }
    return bytes;
  }

  /** Returns the term of an applied entry, or undefined if no node has applied it yet. */
  termAt(index: number): number | undefined {
    return this.#lines[index - 1]?.entry.term;
  }

  /** Returns the chain checksum of an applied entry, or undefined if no node has applied it yet. */
  checksumAt(index: number): number | undefined {
    return this.#lines[index - 1]?.checksum;
  }

  /**
   * Checks that cluster time follows the leaders' clocks only, and no wall clock after the first
   * entry.
   */
  checkClusterTime(elapsedMs: number, rateMax: number): void {
    const first = this.#lines[0];
    const last = this.#lines.at(-1);
    if (first === undefined || last === undefined) return;
    const passedMs = last.entry.time - last.pausedMs - first.entry.time;
    const mostMs = elapsedMs * rateMax + CLUSTER_TIME_SLACK_MS * this.#leaders.size;
    require(passedMs <= mostMs, () =>
      `the uptime ran ${passedMs} ms in ${elapsedMs} ms, at most ${mostMs} are explained`);
  }

  /**
   * Applies the whole log to a new machine, to check that restoring and replaying give the same
   * state.
   */
  replay(openStore?: OpenStore): KvStateMachine {
    const commandLimits = {
      ...FIXED_LIMITS,
      builtPerStep: this.specification.indexes.builtPerStep,
    };
    const machine = new KvStateMachine({ sessionLimits: this.#limits, commandLimits, openStore });
    machine.apply(
      this.#lines.map(({ entry }) => entry),
      () => {},
    );
    return machine;
  }

  #lineAt(index: number): Line {
    const line = this.#lines[index - 1];
    if (line === undefined) throw new Violation(`nobody applied ${index}`);
    return line;
  }
}

/**
 * The position of the request id in a command's header
 * (server/kv/2-commands/command/command-layout.ts).
 */
const REQUEST_ID_AT = 21;

function commandAt({ index, data }: CommandEntry, wanted: number): Uint8Array {
  let found: Uint8Array | undefined;
  forEachCommand(data, (command, ordinal) => {
    if (ordinal === wanted) found = command;
  });
  require(found !== undefined, () => `the entry at ${index} has no command ${wanted}`);
  return found;
}

/** A part of a long command counts, because it may belong to the effects of a script. */
function isEffects(command: Uint8Array): boolean {
  const decoded = decodeCommand(command);
  return decoded.kind === "part" || (decoded.kind === "run" && decoded.isTried === true);
}

function beginsWithEffects(entry: Entry): boolean {
  return entry.type === "command" && commandCount(entry.data) > 0 && isEffects(commandAt(entry, 0));
}

/** Only leaders propose to tidy a queue. */
function tidyingIn(command: Uint8Array): Operation<string> | undefined {
  const operation = { kind: "change-queue", key: LANE_QUEUE, change: { does: "tidy" } } as const;
  return Buffer.compare(command, encodeOperation(operation, {})) === 0 ? operation : undefined;
}

/**
 * Returns the revision up to which the history is to be compacted, or its large values dropped.
 * Only leaders propose such commands.
 */
function compactionIn(
  command: Uint8Array,
): { readonly kind: string; readonly revision: number } | undefined {
  if (command[0] !== WIDE_VERSION || requestIdOf(command) !== undefined) return undefined;
  const decoded = decodeCommand(command);
  return decoded.kind === "compact" || decoded.kind === "drop-values" ? decoded : undefined;
}

function victimsIn(command: Uint8Array): readonly Victim<string>[] | undefined {
  if (command[0] !== WIDE_VERSION || requestIdOf(command) !== undefined) return undefined;
  const decoded = decodeCommand(command);
  if (decoded.kind !== "evict") return undefined;
  return decoded.victims.map(({ key, revision }) => ({ key: textOf(key), revision }));
}

/** Returns a change of the system space that no client has sent, such as the clock's offset. */
function ownSystemWriteIn(command: Uint8Array): Intent | undefined {
  const decoded = attemptIdOf(command) === 0 ? decodeCommand(command) : undefined;
  return decoded?.kind === "system" ? { kind: "system", write: decoded.write } : undefined;
}

/** Returns the session that a command closes. Leaders propose that to make room for others. */
function sessionClosedIn(command: Uint8Array): string | undefined {
  const decoded = decodeCommand(command);
  return decoded.kind === "close-session" ? decoded.id : undefined;
}

function attemptIdOf(command: Uint8Array): number {
  if (contentOf(command)[0] === WIDE_VERSION) return requestIdOf(command) ?? 0;
  const view = new DataView(command.buffer, command.byteOffset, command.byteLength);
  return view.getUint32(REQUEST_ID_AT, true) + 2 ** 32 * view.getUint32(REQUEST_ID_AT + 4, true);
}

function show(value: KvResult | ShownRecord | Intent | undefined): string {
  return value === undefined ? "nothing" : jsonOf(value);
}
