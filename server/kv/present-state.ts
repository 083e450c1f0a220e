/**
 * The newest state as protocols read it: copies that can be kept. It is the same object for as long
 * as its machine lives, whatever snapshots are installed.
 */

import type { Int64 } from "../../storage/index.ts";
import type { KeyedAnswers } from "./answers/keyed-answers.ts";
import type { NestedDone } from "./answers/nested-result.ts";
import type { KvResult, Refused, RequestFate, TransactionDone } from "./answers/result.ts";
import type { Sessions } from "./answers/sessions.ts";
import { budgetIn, type CommandBudget, overBudget, REPLY_EXCESS } from "./budget/budget.ts";
import { longNested, nestedBytes } from "./budget/budgeted-commands.ts";
import { refusalByMemory } from "./budget/memory-trial.ts";
import { Meter } from "./budget/meter.ts";
import { keyReader } from "./collections/key-reader.ts";
import type { HeldKeys } from "./collections/key-view.ts";
import type { NestedTransaction } from "./command/nested-transaction.ts";
import type { Transaction } from "./command/operation.ts";
import { locksAfter, lockView } from "./coordination/views.ts";
import { Draft } from "./draft/draft.ts";
import { LEVEL_6 } from "./feature-level.ts";
import { keyRangeOf, passingRangeOf } from "./store/byte-range.ts";
import type { Expiring } from "./store/deadlines.ts";
import { countPage, listPage } from "./store/list-page.ts";
import type {
  Counted,
  HeldChanges,
  HeldState,
  KvReader,
  LeaseView,
  ListedLease,
  ListedLock,
  ListPage,
  ListQuery,
  LockView,
  PinnedReader,
  RevisionReader,
  WalkQuery,
} from "./store/reader.ts";
import type { ByteString, KvRecord } from "./store/record.ts";
import type { ChangeScope, VisitChange } from "./store/record-store.ts";
import { pinnedReader, revisionReader } from "./store/revision-reader.ts";
import { isKnownUnchanged } from "./store/unchanged.ts";
import { keptFrom } from "./store/version.ts";
import { SESSIONS_MAX, type SystemReader } from "./system/system-space.ts";
import type { Used } from "./system/usage.ts";
import type { RecordExecutor } from "./transaction/executor.ts";
import { type CommandLimits, LEVEL_5_LIMITS } from "./transaction/limits.ts";

/** What the log has led to; its parts change, and a snapshot replaces them. */
export interface KvState {
  executor: RecordExecutor;
  sessions: Sessions;
  keyedAnswers: KeyedAnswers;
  featureLevel: number;
  clusterTime: number;
  /** The latest wall-clock time of a leader among the applied entries. */
  wallTimeMs: number;
}

export function hasBudget({ featureLevel }: Readonly<KvState>): boolean {
  return featureLevel >= LEVEL_6;
}

/** What the machine does itself, because it limits the history. */
interface Holding {
  readonly capture: () => HeldState;
  readonly holdKeys: () => HeldKeys;
  readonly holdChanges: (after: number) => HeldChanges;
  readonly fullness: () => number;
}

export class PresentState implements KvReader {
  readonly capture: () => HeldState;
  readonly holdKeys: () => HeldKeys;
  readonly holdChanges: (after: number) => HeldChanges;
  readonly withCollections = keyReader(() => this.#state.executor);
  readonly #state: Readonly<KvState>;
  readonly #fullness: () => number;

  constructor(state: Readonly<KvState>, { capture, holdKeys, holdChanges, fullness }: Holding) {
    this.#state = state;
    this.capture = capture;
    this.holdKeys = holdKeys;
    this.holdChanges = holdChanges;
    this.#fullness = fullness;
  }

  get revision(): number {
    return this.#state.executor.revision;
  }

  get compactedRevision(): number {
    return this.#state.executor.records.compactedRevision;
  }

  get keptFrom(): number {
    return keptFrom(this.#state.executor.records);
  }

  get historyFullness(): number {
    return this.#fullness();
  }

  get featureLevel(): number {
    return this.#state.featureLevel;
  }

  get clusterTime(): number {
    return this.#state.clusterTime;
  }

  draft(
    clusterTime: number,
    author: number,
    wallMs: number,
    isLong = false,
    roomBytes?: number,
  ): Draft {
    const { budget } = this;
    const meter = budget && new Meter(budget, isLong ? "script" : "short");
    return new Draft(this.#state.executor, clusterTime, author, wallMs, meter, roomBytes);
  }

  get budget(): CommandBudget | undefined {
    return hasBudget(this.#state) ? budgetIn(this.system) : undefined;
  }

  get wallTimeMs(): number {
    return this.#state.wallTimeMs;
  }

  get expiring(): Expiring {
    return this.#state.executor.expiring;
  }

  get keyCount(): number {
    return this.#state.executor.records.size;
  }

  get sessionCrowdedness(): number {
    return this.#state.sessions.crowdedness(this.system.setting(SESSIONS_MAX));
  }

  /** The use of each quota, in the order of their prefixes. */
  get quotas(): readonly Used[] {
    return this.#state.executor.usage.used;
  }

  get system(): SystemReader {
    return this.#state.executor.system;
  }

  get(key: ByteString): KvRecord | undefined {
    return this.#state.executor.records.find(passingRangeOf(key))?.copy();
  }

  list(query: ListQuery): ListPage {
    return listPage(this.#state.executor.records, query);
  }

  count(query: WalkQuery): Counted {
    return countPage(this.#state.executor.records, query);
  }

  countKeys(start: ByteString, end: ByteString | undefined): number {
    return this.#state.executor.records.count(keyRangeOf(start, end));
  }

  evaluate(transaction: Transaction): TransactionDone | Refused {
    return this.#state.executor.evaluate(transaction);
  }

  refusalByMemory(command: Uint8Array, roomBytes: number): KvResult | undefined {
    return refusalByMemory(this.#state, command, roomBytes);
  }

  evaluateNested(transaction: NestedTransaction, roomBytes?: number): NestedDone | Refused {
    const { executor } = this.#state;
    const evaluate = (limits: CommandLimits): NestedDone | Refused =>
      executor.evaluateNested(transaction, limits);
    if (roomBytes === undefined || !hasBudget(this.#state)) return evaluate(LEVEL_5_LIMITS);
    return roomBytes < REPLY_EXCESS.most && nestedBytes(executor, transaction) > roomBytes
      ? overBudget({ limit: "reply", most: roomBytes })
      : longNested(executor, evaluate);
  }

  pin(): PinnedReader {
    return pinnedReader(this.#state.executor.records, this.revision);
  }

  at(revision: number): RevisionReader | "compacted" | "ahead" {
    if (revision > this.revision) return "ahead";
    if (revision < this.compactedRevision) return "compacted";
    return revisionReader(this.#state.executor.records, revision);
  }

  changesAfter(revision: number, visit: VisitChange, scope?: ChangeScope): void {
    this.#state.executor.records.changesAfter(revision, visit, scope);
  }

  versionsOf(key: ByteString, revision: number, visit: VisitChange): void {
    this.#state.executor.records.versionsOf(passingRangeOf(key), revision, visit);
  }

  isUnchanged(start: ByteString, end: ByteString | undefined, revision: number): boolean {
    if (this.at(revision) === "compacted") return false;
    return isKnownUnchanged(this.#state.executor.records, keyRangeOf(start, end), revision);
  }

  lease(id: Int64): LeaseView | undefined {
    const { executor } = this.#state;
    const lease = executor.leases.find(id);
    if (lease === undefined) return undefined;
    const { ttlMs, expiresAt } = lease;
    return { ttlMs, expiresAt, keys: executor.leasedKeys(id) };
  }

  lock(name: ByteString): LockView | undefined {
    return lockView(this.#state.executor.book, name);
  }

  leasesAfter(id: Int64, limit: number): readonly ListedLease[] {
    return this.#state.executor.leases.after(id, limit);
  }

  locksAfter(name: ByteString, limit: number): readonly ListedLock[] {
    return locksAfter(this.#state.executor.book, name, limit);
  }

  fateOf(requestKey: ByteString): RequestFate | undefined {
    return this.#state.keyedAnswers.fateOf(requestKey, this.#state.clusterTime);
  }
}
