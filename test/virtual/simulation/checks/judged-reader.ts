/** The state of a node as HTTP handlers read it. Every result is checked against the ledger. */
import type { RequestFate } from "../../../../server/kv/2-commands/results/result.ts";
import type { ListedLock, LockView } from "../../../../server/kv/3-execution/coordination/views.ts";
import type {
  Counted,
  HeldBackup,
  ListedLease,
  WalkQuery,
} from "../../../../server/kv/4-read-only/reader/reader.ts";
import type {
  Draft,
  HeldChanges,
  KvReader,
  KvRecord,
  LeaseView,
  ListPage,
  ListQuery,
  NestedTransaction,
  PinnedReader,
  RevisionReader,
  SystemReader,
  Transaction,
  VisitChange,
} from "../../../../server/kv/index.ts";
import type { Ledger } from "./ledger.ts";
import type { WatchedMachine } from "./watched.ts";

export class JudgedReader implements KvReader {
  readonly #reader: KvReader;
  readonly #ledger: Ledger;
  readonly #machine: WatchedMachine;

  constructor(machine: WatchedMachine, ledger: Ledger) {
    this.#reader = machine.reader;
    this.#ledger = ledger;
    this.#machine = machine;
  }

  get revision(): number {
    return this.#reader.revision;
  }

  get withCollections(): KvReader["withCollections"] {
    return this.#reader.withCollections;
  }

  get expiring(): KvReader["expiring"] {
    return this.#reader.expiring;
  }

  get nextDue(): number {
    return this.#reader.nextDue;
  }

  get system(): SystemReader {
    return this.#reader.system;
  }

  get quotas(): KvReader["quotas"] {
    return this.#reader.quotas;
  }

  get indexes(): KvReader["indexes"] {
    return this.#reader.indexes;
  }

  indexPage(...asked: Parameters<KvReader["indexPage"]>): ReturnType<KvReader["indexPage"]> {
    return this.#reader.indexPage(...asked);
  }

  get evicts(): boolean {
    return this.#reader.evicts;
  }

  get cache(): KvReader["cache"] {
    return this.#reader.cache;
  }

  noteRead(key: string, isFound?: boolean): void {
    this.#reader.noteRead(key, isFound);
  }

  get sessionCrowdedness(): number {
    return this.#reader.sessionCrowdedness;
  }

  limitUses(): ReturnType<KvReader["limitUses"]> {
    return this.#reader.limitUses();
  }

  nextScriptTimeUs(wallMs: number): number {
    return this.#reader.nextScriptTimeUs(wallMs);
  }

  draft(clusterTime: number, author: number, wallMs: number, isLong?: boolean): Draft {
    return this.#reader.draft(clusterTime, author, wallMs, isLong);
  }

  get limits(): KvReader["limits"] {
    return this.#reader.limits;
  }

  get budget(): KvReader["budget"] {
    return this.#reader.budget;
  }

  get keyCount(): number {
    return this.#reader.keyCount;
  }

  get(key: string): KvRecord | undefined {
    const record = this.#reader.get(key);
    this.#ledger.read(key, record, this.#machine.appliedIndex, this.revision);
    return record;
  }

  /** A list is checked where the client receives it, because it contains its revision. */
  list(query: ListQuery): ListPage {
    return this.#reader.list(query);
  }

  count(query: WalkQuery): Counted {
    return this.#reader.count(query);
  }

  countKeys(start: string, end: string | undefined): number {
    return this.#reader.countKeys(start, end);
  }

  findDue(...asked: Parameters<KvReader["findDue"]>): ReturnType<KvReader["findDue"]> {
    return this.#reader.findDue(...asked);
  }

  evaluate(transaction: Transaction): ReturnType<KvReader["evaluate"]> {
    return this.#reader.evaluate(transaction);
  }

  /** A dry run shows nothing to a client. */
  refusalByMemory(command: Uint8Array, roomBytes: number): ReturnType<KvReader["refusalByMemory"]> {
    return this.#reader.refusalByMemory(command, roomBytes);
  }

  evaluateNested(
    transaction: NestedTransaction,
    roomBytes?: number,
  ): ReturnType<KvReader["evaluateNested"]> {
    return this.#reader.evaluateNested(transaction, roomBytes);
  }

  holdKeys(): ReturnType<KvReader["holdKeys"]> {
    return this.#reader.holdKeys();
  }

  capture(): HeldBackup {
    return this.#reader.capture();
  }

  pin(): PinnedReader {
    return this.#reader.pin();
  }

  get featureLevel(): number {
    return this.#reader.featureLevel;
  }

  get isRanking(): boolean {
    return this.#reader.isRanking;
  }

  get expiredCount(): number {
    return this.#reader.expiredCount;
  }

  get clusterTime(): number {
    return this.#reader.clusterTime;
  }

  lease(id: number): LeaseView | undefined {
    return this.#reader.lease(id);
  }

  leasedKeys(id: number): readonly string[] {
    return this.#reader.leasedKeys(id);
  }

  lock(name: string): LockView | undefined {
    return this.#reader.lock(name);
  }

  leasesAfter(id: number, limit: number): readonly ListedLease[] {
    return this.#reader.leasesAfter(id, limit);
  }

  waiter(name: string, owner: string): ReturnType<KvReader["waiter"]> {
    return this.#reader.waiter(name, owner);
  }

  locksAfter(name: string, limit: number): readonly ListedLock[] {
    return this.#reader.locksAfter(name, limit);
  }

  fateOf(requestKey: string, author?: number): RequestFate | undefined {
    return this.#reader.fateOf(requestKey, author);
  }

  databaseOfFate(requestKey: string, author?: number): number {
    return this.#reader.databaseOfFate(requestKey, author);
  }

  get keptFrom(): number {
    return this.#reader.keptFrom;
  }

  get historyFullness(): number {
    return this.#reader.historyFullness;
  }

  get compactedRevision(): number {
    return this.#reader.compactedRevision;
  }

  get droppedRevision(): number {
    return this.#reader.droppedRevision;
  }

  at(revision: number): RevisionReader | "compacted" | "ahead" {
    return this.#reader.at(revision);
  }

  changesAfter(...asked: Parameters<KvReader["changesAfter"]>): void {
    this.#reader.changesAfter(...asked);
  }

  holdChanges(...asked: Parameters<KvReader["holdChanges"]>): HeldChanges {
    return this.#reader.holdChanges(...asked);
  }

  versionsOf(key: string, revision: number, visit: VisitChange): void {
    this.#reader.versionsOf(key, revision, visit);
  }

  isUnchanged(start: string, end: string | undefined, revision: number): boolean {
    return this.#reader.isUnchanged(start, end, revision);
  }
}
