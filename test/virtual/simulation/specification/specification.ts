/**
 * The meaning of the log, implemented a second time and as simply as possible: with maps, no shared
 * data and no memory limits. The production state machine must give exactly the same answer to
 * every command. This file has the sessions. The effects of commands on records are in
 * specification/.
 */

import { unreachable } from "../../../../raft/index.ts";
import type { Victim } from "../../../../server/kv/2-commands/command/eviction.ts";
import type { Run } from "../../../../server/kv/2-commands/command/operation.ts";
import type { SessionLimits } from "../../../../server/kv/3-execution/sessions/sessions.ts";
import { ANSWER_BYTES_MAX } from "../../../../server/kv/3-execution/sessions/whole-answer.ts";
import type { KvReader, KvRecord, KvResult, SessionStamp } from "../../../../server/kv/index.ts";
import { LEVEL_13, LEVEL_14 } from "../../../../server/kv/testing/levels.ts";
import { promised, require } from "../checks/violation.ts";
import type { Tally } from "../tally.ts";
import { bodyOf, type Intent, jsonOf } from "../workload/operation.ts";
import { PlainCollections } from "./collections.ts";
import { PlainCoordinator } from "./coordinator.ts";
import { removeDue, type Scopes, scopesOf, scopesOfPart } from "./due.ts";
import { PlainExecutor, type Stamp } from "./executor.ts";
import type { HashHistory } from "./hash-history.ts";
import { LIMITED_HASHES, withinQuota } from "./hash-quota.ts";
import { PlainIndexes } from "./indexes.ts";
import { JudgedLanes, LANE_QUEUE } from "./lanes.ts";
import { PlainNested } from "./nested.ts";
import { type Answer, PlainRequests } from "./requests.ts";
import { isSameRecord, isSameResult } from "./same.ts";
import { PlainSystem } from "./system.ts";
import {
  type Change,
  EXPIRED_PER_ENTRY,
  type Page,
  type PageRequest,
  type ShownRecord,
  Versions,
} from "./versions.ts";

interface Remembered {
  readonly body: string;
  readonly result: KvResult;
}

interface Session {
  lastUse: number;
  lowestUnanswered: number;
  readonly answers: Map<number, Remembered>;
}

/** The stamp and the feature level, on which the effect of an entry depends. */
export interface Moment extends Stamp {
  /** Undefined if leases and locks end by the stamp. */
  readonly leasesEndBy?: number | undefined;
  /** Whether the entry begins with the effects of scripts, before which no field expires. */
  readonly sparesFields?: boolean;
  /** The sum of all pauses so far. */
  readonly pausedMs?: number;
  /** Whether the command is the effects of scripts. */
  readonly isEffects?: boolean;
  /** The state of the node that has just executed the command. */
  readonly reader?: KvReader | undefined;
}

/**
 * From this feature level on, the number of answers is limited, and unused sessions can be closed
 * for others.
 */
const BOUNDED_FROM_LEVEL = 2;
/** From this feature level on, overwritten versions can still be read. */
const HISTORY_FROM_LEVEL = 3;
/** From this level on, a session remembers only the ids of the jobs that a claim has taken. */
const CLAIMS_FROM_LEVEL = 9;
const UNUSED_MS_MAX = 10_000;

type Write = Exclude<
  Intent,
  {
    kind:
      | "open-session"
      | "close-session"
      | "compact-before"
      | "coordination"
      | "lease"
      | "nested"
      | "run"
      | "settle"
      | "system";
  }
>;

export class Specification {
  readonly #limits: SessionLimits;
  readonly #versions = new Versions();
  readonly #coordinator = new PlainCoordinator(this.#versions);
  readonly #system = new PlainSystem(this.#versions);
  readonly #collections = new PlainCollections(this.#versions);
  readonly indexes = new PlainIndexes(this.#versions, this.#system);
  readonly #executor = new PlainExecutor(
    this.#versions,
    this.#coordinator,
    this.#collections,
    this.indexes,
  );
  readonly #nested = new PlainNested(this.#versions, this.#coordinator, this.indexes);
  readonly lanes = new JudgedLanes(this.#collections);
  readonly #requests = new PlainRequests();
  readonly #sessions = new Map<string, Session>();
  /** All executions under a session so far. None may occur twice. */
  readonly #executed = new Set<string>();
  /** How many of the fields that the current entry has spared it may still remove. */
  #sparedMax = 0;
  #pausedMs = 0;

  constructor(limits: SessionLimits) {
    this.#limits = limits;
  }

  get revision(): number {
    return this.#versions.revision;
  }

  /** The oldest revision that can still be read. */
  get compactedRevision(): number {
    return this.#versions.compactedRevision;
  }

  /** The upper bound for the size of all keys and values at any time. */
  get heaviestBytes(): number {
    return this.#versions.heaviestBytes;
  }

  /**
   * The total size of all versions that ever existed. `versionCount` is their number. No history
   * can be larger.
   */
  get writtenBytes(): number {
    return this.#versions.writtenBytes;
  }

  /** The same for collections and indexes, with everything that a snapshot has of them. */
  get collectionBytes(): number {
    return this.#collections.writtenBytes + this.indexes.writtenBytes;
  }

  get hashes(): HashHistory {
    return this.#collections.hashes;
  }

  /** What has happened to fields with deadlines. */
  get fieldTally(): Tally {
    return this.#collections.tally;
  }

  /** The earliest deadline of a collection or a field; infinity if there is none. */
  get nextCollectionDeadline(): number {
    return this.#collections.nextDeadline;
  }

  get versionCount(): number {
    return this.#versions.versionCount;
  }

  /** The number of keys that ever had a value. */
  get keyCount(): number {
    return this.#versions.keyCount;
  }

  /**
   * Returns the number of sessions at a cluster time. Here, sessions are only removed by the next
   * command.
   */
  sessionsAt(timeMs: number): number {
    const sessions = [...this.#sessions.values()];
    return sessions.filter(({ lastUse }) => lastUse + this.#limits.ttlMs > timeMs).length;
  }

  /** Returns a key's record at a revision of the store. */
  recordAt(key: string, revision: number): KvRecord | undefined {
    return this.#versions.recordAt(key, revision);
  }

  /** Returns the page of a list at a revision of the store. */
  /** The values that were replaced up to `dropped` are empty if they are large. */
  pageAt(request: PageRequest, revision: number, dropped = 0): Page {
    const page = this.#versions.pageAt(request, revision);
    const items = page.items.map((item) =>
      this.#versions.isDropped(item, dropped)
        ? { ...item, record: { ...item.record, value: "" } }
        : item,
    );
    return { ...page, items };
  }

  /** Returns all changes of keys at a revision. */
  changesAt(revision: number): readonly Change[] {
    return this.#versions.changesAt(revision);
  }

  /** Whether a key had this record at `revisionMin` or any later revision. */
  everHeld(key: string, record: ShownRecord | undefined, revisionMin: number): boolean {
    return this.#versions.everHeld(key, revisionMin, (held) => isSameRecord(held, record));
  }

  get handOvers(): number {
    return this.#coordinator.handOvers;
  }

  /** Drops the history before this revision. */
  get droppedRevision(): number {
    return this.#versions.droppedRevision;
  }

  dropValues(revision: number): void {
    this.#versions.dropValues(revision);
  }

  compact(revision: number): void {
    this.#versions.compact(revision);
  }

  /** The number of keys that were evicted. */
  get evicted(): number {
    return this.#system.evicted;
  }

  evict(victims: readonly Victim<string>[]): KvResult {
    return this.#system.evict(victims);
  }

  get needsTokens(): boolean {
    return this.#system.needsTokens;
  }

  /** Begins an entry with this stamp. Returns the number of records that expire with it. */
  begin({ time, level, leasesEndBy = time, sparesFields = false, pausedMs = 0 }: Moment): number {
    this.#system.protectsQueueKeys = level >= LEVEL_14;
    this.#pause(pausedMs - this.#pausedMs);
    this.#expire(time);
    const revision = this.revision + 1;
    const records = this.#versions.expire(time, revision, (key) => this.indexes.elementsOf(key));
    const most = EXPIRED_PER_ENTRY - records;
    const { collections, left } = this.#collections.expire(time, revision, most, sparesFields);
    const expired = records + collections;
    this.#sparedMax = sparesFields ? left : 0;
    // Keys and fields may use up all removals of the entry.
    if (left > 0) {
      this.#coordinator.expire(time, leasesEndBy, revision, level);
      this.#system.expire(time, revision);
    }
    this.#forget(level);
    return expired;
  }

  /** Gives leases, locks, claims and sessions the time of a pause back. */
  #pause(ms: number): void {
    if (ms === 0) return;
    this.#pausedMs += ms;
    this.#coordinator.pause(ms);
    this.#collections.pause(ms);
    this.lanes.judge.pause(ms);
    for (const session of this.#sessions.values()) session.lastUse += ms;
  }

  /** Called before each command that is not the effects of scripts. */
  expireSparedFields(time: number): void {
    if (this.#sparedMax <= 0) return;
    const { fields } = this.#collections.expire(time, this.revision + 1, this.#sparedMax);
    this.#sparedMax = 0;
    this.fieldTally.count("fields: expired behind effects", fields);
  }

  /** Removes what is due in the scopes, as before a command or for a read. */
  removeDue(scopes: Scopes, { time, level }: Moment): KvResult {
    const deleted =
      level < LEVEL_13 ? 0 : removeDue(this.#versions, this.#collections, scopes, time);
    this.fieldTally.count("due: removed on use", deleted);
    return { kind: "deleted", deleted, revision: this.revision };
  }

  /** Only commands with a budget are deferred after the removals that precede them. */
  defer(author: number, intent: Intent, moment: Moment): void {
    if (!this.#mayWrite(author, moment)) return;
    if (intent.kind === "nested") this.removeDue(scopesOf(intent), moment);
    else if (intent.kind === "run") this.#removeDueFor(intent.run[0], moment);
  }

  #removeDueFor(part: Run<string>[number] | undefined, moment: Moment): void {
    if (part !== undefined) this.removeDue(scopesOfPart(part, moment.isEffects === true), moment);
  }

  #mayWrite(author: number, { time, level }: Moment): boolean {
    return this.#system.mayWrite(author, level < LEVEL_13 ? 0 : time);
  }

  /**
   * Executes a command for the client with this token. The client must have one if the cluster
   * requires tokens.
   */
  executeFor(author: number, intent: Intent, moment: Moment, answered: KvResult): KvResult {
    if (!this.#mayWrite(author, moment)) return { kind: "refused", reason: "no-token", at: 0 };
    this.#versions.author = author;
    return this.execute(intent, moment, answered);
  }

  /**
   * Executes a command. `answered` is the production result, for values that only production can
   * choose, such as a new id.
   */
  execute(intent: Intent, moment: Moment, answered: KvResult): KvResult {
    const time = moment.time - this.#pausedMs;
    this.removeDue(scopesOf(intent), moment);
    if (intent.kind === "settle") {
      return asRemembered(this.#requests.settle(intent.requestKey, time), answered);
    }
    const requestKey = "requestKey" in intent ? intent.requestKey : undefined;
    if (requestKey === undefined) return this.#execute(intent, moment, answered);
    const inner = answered.kind === "keyed" ? answered.answer : answered;
    let isRepeat = true;
    const result = this.#requests.once(requestKey, bodyOf(intent), time, {
      execute: () => {
        isRepeat = false;
        // Production decides what it defers, and remembers that as the answer of a named run.
        if (intent.kind !== "run" || inner.kind !== "deferred") {
          return this.#execute(intent, moment, inner);
        }
        this.#removeDueFor(intent.run[0], moment);
        return inner;
      },
      remember: withoutPrevious,
    });
    if (!isRepeat || result.kind !== "keyed") return result;
    return asRemembered({ ...result, answer: this.#guarded(result.answer, intent) }, answered);
  }

  /** With tokens, a retry gets only records that its command reads; an expiry reads none. */
  #guarded(answer: Answer, intent: Intent): Answer {
    const readsNothing = intent.kind === "operation" && intent.operation.kind === "set-expiry";
    const hasRecord = answer.kind === "condition-failed" && answer.current !== undefined;
    return this.needsTokens && readsNothing && hasRecord ? inNumbers(answer) : answer;
  }

  #execute(
    intent: Exclude<Intent, { readonly kind: "settle" }>,
    moment: Moment,
    answered: KvResult,
  ): KvResult {
    switch (intent.kind) {
      case "open-session":
        return this.#open(moment, answered);
      case "close-session":
        return {
          kind: this.#sessions.delete(intent.session) ? "session-closed" : "session-expired",
        };
      case "coordination":
        return this.#coordinator.execute(intent.request, moment.time);
      case "system": {
        const result = this.#system.write(intent.write, moment.time);
        this.indexes.follow(moment.time);
        return result;
      }
      case "compact-before":
        return this.#nested.compactBefore(intent.revision);
      case "lease":
        return this.#coordinator.executeQuietly(intent.request, moment.time);
      case "nested":
        return this.#isOverBudget(answered)
          ? answered
          : this.#nested.execute(intent.transaction, moment);
      case "run":
        return this.#run(intent.run, moment, answered);
      case "put":
      case "delete":
      case "operation":
      case "transaction": {
        const result =
          intent.stamp === undefined
            ? this.#write(intent, moment, answered)
            : this.#writeOnce(intent, intent.stamp, moment, answered);
        this.#forget(moment.level);
        return result;
      }
      default:
        return unreachable(intent);
    }
  }

  /**
   * Production counts the work, so it decides where a run ends under a tiny budget. The steps up to
   * there are whole, and neither a refused step nor any behind it does anything.
   */
  #run(run: Run<string>, moment: Moment, answered: KvResult): KvResult {
    const told = this.#system.hasTinyBudget && answered.kind === "run" ? answered.results : [];
    const refused = told.slice(-1).filter((last) => this.#isOverBudget(last));
    const count = told.length === 0 ? run.length : told.length - refused.length;
    const steps = run
      .slice(0, count)
      .map((step) => deliveringAtMost(this.#system.deliveredMax, step));
    const results = steps.flatMap((step) => {
      this.#removeDueFor(step, moment);
      return this.#executor.run([step], moment).results;
    });
    this.#removeDueFor(run[count], moment);
    this.#forget(moment.level);
    return { kind: "run", results: [...results, ...refused] };
  }

  #isOverBudget(result: { readonly kind: string; readonly reason?: string }): boolean {
    return this.#system.hasTinyBudget && result.reason === "over-budget";
  }

  #forget(level: number): void {
    if (level < HISTORY_FROM_LEVEL) this.#versions.compact(this.revision);
  }

  #expire(timeMs: number): void {
    for (const [id, session] of this.#sessions) {
      if (session.lastUse + this.#limits.ttlMs <= timeMs) this.#sessions.delete(id);
    }
  }

  #open({ time, level }: Moment, answered: KvResult): KvResult {
    if (level >= BOUNDED_FROM_LEVEL) this.#makeRoom(time);
    if (this.#sessions.size >= this.#sessionsMax) return { kind: "sessions-full" };
    require(answered.kind === "session-opened", () =>
      `a session was refused with ${answered.kind}, there was room`);
    const { id } = answered;
    require(!this.#sessions.has(id), () => `session ${id} was opened twice`);
    this.#sessions.set(id, { lastUse: time, lowestUnanswered: 1, answers: new Map() });
    return { kind: "session-opened", id, ttlMs: this.#limits.ttlMs };
  }

  get #sessionsMax(): number {
    return this.#system.sessionsMax ?? this.#limits.sessionsMax;
  }

  /**
   * If the table is full, closes the sessions that never wrote and that were opened at the earliest
   * time. If the limit was lowered below the number of sessions, it closes none.
   */
  #makeRoom(time: number): void {
    if (this.#sessions.size !== this.#sessionsMax) return;
    const unused = [...this.#sessions].filter(([, session]) => !hasWritten(session));
    const oldest = Math.min(...unused.map(([, { lastUse }]) => lastUse));
    if (oldest + UNUSED_MS_MAX > time) return;
    for (const [id, { lastUse }] of unused) if (lastUse === oldest) this.#sessions.delete(id);
  }

  /**
   * Whether a refusal for lack of room is correct. Production also counts expired sessions that it
   * has not removed yet. So it may refuse before the other sessions have the maximum number of
   * answers.
   */
  #isFull(answers: number, isLowest: boolean, answered: KvResult): boolean {
    const { ownAnswersMax, answersMax } = this.#limits;
    if (isLowest || answers < ownAnswersMax) return false;
    let all = 0;
    for (const session of this.#sessions.values()) all += session.answers.size;
    return all >= answersMax || answered.kind === "sessions-full";
  }

  #writeOnce(intent: Write, stamp: SessionStamp, moment: Moment, answered: KvResult): KvResult {
    const session = this.#sessions.get(stamp.id);
    if (session === undefined) return { kind: "session-expired" };
    const lowest = Math.max(session.lowestUnanswered, stamp.lowestUnanswered);
    const isInWindow = stamp.sequence >= lowest && stamp.sequence - lowest < this.#limits.windowMax;
    if (!isInWindow) return { kind: "session-conflict" };
    const body = bodyOf(intent);
    const known = session.answers.get(stamp.sequence);
    if (known !== undefined && known.body !== body) return { kind: "session-conflict" };
    const kept = [...session.answers.keys()].filter((sequence) => sequence >= lowest).length;
    const isBounded = moment.level >= BOUNDED_FROM_LEVEL && known === undefined;
    if (isBounded && this.#isFull(kept, stamp.sequence === lowest, answered)) {
      return { kind: "sessions-full" };
    }
    session.lastUse = moment.time;
    session.lowestUnanswered = lowest;
    for (const sequence of session.answers.keys()) {
      if (sequence < lowest) session.answers.delete(sequence);
    }
    if (known !== undefined) return this.#recall(known.result, intent, answered);
    const name = `${stamp.id} ${stamp.sequence}`;
    promised(
      "duplicate-execution",
      !this.#executed.has(name),
      () => `session and sequence ${name} executed twice`,
    );
    const result = this.#write(intent, moment, answered);
    const remembered = moment.level >= CLAIMS_FROM_LEVEL ? rememberedOf(intent, result) : result;
    if (remembered === undefined) return result;
    this.#executed.add(name);
    session.answers.set(stamp.sequence, { body, result: remembered });
    return result;
  }

  /**
   * Returns the answer to a repeated command. Sessions do not remember records: the answer includes
   * those that still exist, and omits the others. Parts that only the complete answer has are
   * remembered as long as there is room.
   */
  #recall(result: KvResult, intent: Write, answered: KvResult): KvResult {
    const asked = intent.kind === "operation" ? intent.operation : intent;
    switch (result.kind) {
      case "condition-failed": {
        const key = keyOfCondition(asked);
        const now = key === undefined ? undefined : this.#versions.find(key);
        if (result.current === undefined) return result;
        // A retry shows the record also if it was too large for the first answer of an expiry.
        const current = now?.revision === result.currentRevision ? now : "omitted";
        return this.#guarded({ ...result, current }, intent);
      }
      case "put":
      case "deleted": {
        const { previous, ...rest } = result;
        if (!("wantPrevious" in asked) || !asked.wantPrevious) return rest;
        const isFirst = result.kind === "put" ? result.version === 1 : result.deleted === 0;
        if (!isFirst) return { ...rest, previous: "omitted" };
        return result.kind === "put" ? { ...rest, previous: undefined } : rest;
      }
      case "rate": {
        // With tokens, the history must show that the numbers are those of the retry's key.
        const { counterRevision: revision } = result;
        const at = Math.max(revision, this.compactedRevision);
        const found = this.recordAt(keyOfCondition(asked) ?? "", at);
        const isShown = !this.needsTokens || revision === 0 || found?.revision === revision;
        return isShown ? result : { ...result, remaining: 0, resetMs: 1, counterRevision: 0 };
      }
      case "record":
      case "range":
      case "elements":
      case "transaction": {
        const whole = withoutPrevious(result);
        if (isSameResult(whole, answered)) return whole;
        return shortened(whole, answered);
      }
      default:
        return result;
    }
  }

  #write(intent: Write, stamp: Stamp, answered: KvResult): KvResult {
    if ("lock" in intent && intent.lock !== undefined && !this.#coordinator.isHeld(intent.lock)) {
      return { kind: "refused", reason: "lock-lost", at: 0 };
    }
    switch (intent.kind) {
      case "put": {
        // Quotas only apply to keys that are written by single puts.
        if (!this.#system.hasRoomFor(intent.key, intent.value)) {
          return { kind: "refused", reason: "over-quota", at: 0 };
        }
        const { stamp: _stamp, ...operation } = intent;
        const expiry = { kind: "none" } as const;
        return this.#executor.operation({ type: "text", ...operation, expiry }, stamp);
      }
      case "delete": {
        const { stamp: _stamp, ...operation } = intent;
        return this.#executor.operation(operation, stamp);
      }
      case "operation": {
        const { operation } = intent;
        if ("key" in operation && operation.key === LANE_QUEUE)
          return this.lanes.execute(operation, this.revision + 1, stamp, answered);
        const isFull =
          operation.kind === "put" && !this.#system.hasRoomFor(operation.key, operation.value);
        if (isFull) return { kind: "refused", reason: "over-quota", at: 0 };
        return withinQuota(this.#system.bytesMaxOf(LIMITED_HASHES), operation, answered, {
          hashes: () => this.hashes.at(this.revision),
          execute: () => this.#executor.operation(operation, stamp),
        });
      }
      case "transaction":
        return this.#executor.transaction(intent.transaction, stamp);
      default:
        return unreachable(intent);
    }
  }
}

/** A claim that has taken no job is not remembered, and may be executed again. */
function rememberedOf(intent: Write, result: KvResult): KvResult | undefined {
  const operation = intent.kind === "operation" ? intent.operation : undefined;
  if (operation?.kind !== "change-queue" || operation.change.does !== "claim") return result;
  if (result.kind !== "elements" || result.items.length === 0) return undefined;
  return { ...result, items: result.items.map((job) => job && { ...job, value: "" }) };
}

/** Returns the result without its previous records, which are not remembered. */
export function withoutPrevious<Result extends KvResult>(result: Result): Result {
  if (result.kind === "transaction" && result.results !== "omitted") {
    return { ...result, results: result.results.map(withoutPrevious) };
  }
  const isLeftOut = "previous" in result && result.previous !== undefined;
  return isLeftOut ? { ...result, previous: "omitted" } : result;
}

/**
 * A large answer is remembered without its records. The exact size depends on the encoding, so from
 * half of the limit on, production chooses.
 */
function asRemembered(fate: KvResult, answered: KvResult): KvResult {
  if (fate.kind !== "keyed" || isSameResult(fate, answered)) return fate;
  if (!isLarge(fate.answer) || answered.kind !== "keyed") return fate;
  return { ...fate, answer: shortened(fate.answer, answered.answer) };
}

function isLarge(answer: Answer): boolean {
  return jsonOf(answer).length > ANSWER_BYTES_MAX / 2;
}

/** Without room, a transaction forgets its results, its failed conditions, or both. */
function shortened(whole: Answer, answered: KvResult): Answer {
  const forms = [inNumbers(whole), ...(isLarge(whole) ? [withoutFailed(whole)] : [])];
  return forms.find((form) => isSameResult(form, answered)) ?? withoutFailed(inNumbers(whole));
}

export function inNumbers(result: Answer): Answer {
  if (result.kind === "condition-failed") return { ...result, current: "omitted" };
  if (result.kind === "transaction") return { ...result, results: "omitted" };
  const isAbsent = result.kind === "record" && result.record === undefined;
  return isAbsent ? result : { kind: "record", record: "omitted" };
}

function withoutFailed(result: Answer): Answer {
  if (result.kind !== "transaction") return result;
  const { failed: _failed, ...rest } = result;
  return rest;
}

function hasWritten({ answers, lowestUnanswered }: Session): boolean {
  return answers.size > 0 || lowestUnanswered > 1;
}

/** For a copy, the condition applies to the record that it would replace. */
function keyOfCondition(asked: object): string | undefined {
  if ("to" in asked) return String(asked.to);
  return "key" in asked ? String(asked.key) : undefined;
}

/** Simulated clients read as a group only with XREADGROUP, which is a transaction. */
function deliveringAtMost(most: number, step: Run<string>[number]): Run<string>[number] {
  if (step.kind !== "transaction") return step;
  const whenMet = step.transaction.whenMet.map((operation) => {
    if (operation.kind !== "change-stream") return operation;
    const { change } = operation;
    if (change.does !== "deliver" && change.does !== "deliver-again") return operation;
    return { ...operation, change: { ...change, limit: Math.min(change.limit, most) } };
  });
  return { ...step, transaction: { ...step.transaction, whenMet } };
}
