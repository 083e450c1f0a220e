/**
 * Wraps the unchanged production state machine and storage of a node, and reports every call to the
 * ledger and to the durable log. The wrappers make no decisions, but they know the amount of work,
 * so they add its duration to the process's clock.
 */
import { crc32 } from "node:zlib";
import type {
  ClusterTime,
  Entry,
  LogIndex,
  OnResult,
  SnapshotMetadata,
  StateCapture,
  StateRestore,
} from "../../../../raft/index.ts";
import type {
  KvReader,
  KvResult,
  KvStateMachine,
  OpenStore,
  StateHash,
} from "../../../../server/kv/index.ts";
import type { ReplicatedMachine } from "../../../../server/replica/options.ts";
import type {
  PersistBatch,
  ReceivedSnapshot,
  SnapshotDescription,
  SnapshotSink,
  SnapshotSource,
  Storage,
} from "../../../../storage/index.ts";
import type { LongSteps } from "../environment/long-steps.ts";
import type { SimulatedClock } from "../environment/simulated-clock.ts";
import * as cost from "../environment/work.ts";
import type { DurableLog } from "./durable-log.ts";
import type { Ledger } from "./ledger.ts";
import { promised, require } from "./violation.ts";

export class WatchedMachine implements ReplicatedMachine<KvResult> {
  readonly #nodeId: number;
  readonly #machine: KvStateMachine;
  readonly #ledger: Ledger;
  readonly #longSteps: LongSteps;
  readonly #clock: SimulatedClock;
  readonly #onApplied: (entries: readonly Entry[]) => void;
  #appliedIndex = 0;
  #restoringIndex = 0;
  #isCorrupt = false;

  constructor(
    nodeId: number,
    machine: KvStateMachine,
    { ledger, longSteps }: { readonly ledger: Ledger; readonly longSteps: LongSteps },
    clock: SimulatedClock,
    onApplied: (entries: readonly Entry[]) => void,
  ) {
    this.#nodeId = nodeId;
    this.#machine = machine;
    this.#ledger = ledger;
    this.#longSteps = longSteps;
    this.#clock = clock;
    this.#onApplied = onApplied;
  }

  get revision(): number {
    return this.#machine.revision;
  }

  get sessionCount(): number {
    return this.#machine.sessionCount;
  }

  get hash(): StateHash {
    const { version, value } = this.#machine.hash;
    return { version, value: this.#isCorrupt ? otherThan(value) : value };
  }

  /** Whether the state differs from the one that the log gives. */
  get isCorrupt(): boolean {
    return this.#isCorrupt;
  }

  /** Only changes the hash, so that the answers to clients stay correct. */
  corrupt(): void {
    this.#isCorrupt = true;
  }

  get featureLevel(): number {
    return this.#machine.featureLevel;
  }

  /** The unwrapped state machine, for the production gateway. */
  get watched(): KvStateMachine {
    return this.#machine;
  }

  get reader(): KvReader {
    return this.#machine.reader;
  }

  get appliedIndex(): number {
    return this.#appliedIndex;
  }

  /** The index of the last snapshot that has replaced the state, or is replacing it. */
  get restoringIndex(): number {
    return this.#restoringIndex;
  }

  isLong(entry: Entry): boolean {
    return this.#machine.isLong(entry);
  }

  apply(entries: readonly Entry[], answer: OnResult<KvResult>): void {
    for (const entry of entries) {
      if (this.isLong(entry)) this.#longSteps.work("entry", this.#nodeId, this.#clock);
    }
    this.#watch(entries, answer, (onResult) => {
      this.#machine.apply(entries, onResult);
      return entries.length;
    });
  }

  applyShort(entries: readonly Entry[], answer: OnResult<KvResult>): number {
    return this.#watch(entries, answer, (onResult) => this.#machine.applyShort(entries, onResult));
  }

  /** `apply` returns how many of the offered entries it has applied. */
  #watch(
    offered: readonly Entry[],
    answer: OnResult<KvResult>,
    apply: (onResult: OnResult<KvResult>) => number,
  ): number {
    for (const entry of offered) this.#ledger.appliedBytes.note(this.#nodeId, entry);
    let admitted = 0;
    const admitFirst = (count: number): void => {
      for (const entry of offered.slice(admitted, count)) this.#admit(entry);
      admitted = count;
    };
    const sessions = this.#machine.sessionCount;
    const count = apply((entry, ordinal, result) => {
      admitFirst(offered.indexOf(entry) + 1);
      const node = {
        id: this.#nodeId,
        restoredIndex: this.#restoringIndex,
        reader: this.#machine.reader,
      };
      this.#ledger.executed(node, entry, ordinal, result);
      if (result.kind === "run" && result.results.length === 0)
        this.#longSteps.staged(this.#nodeId);
      answer(entry, ordinal, result);
    });
    admitFirst(count);
    const entries = offered.slice(0, count);
    const expired = Math.max(0, sessions - this.#machine.sessionCount);
    this.#clock.work(cost.applying(entries) + cost.expiring(expired));
    this.#ledger.applied(entries);
    this.#onApplied(entries);
    this.#reached(false);
    return count;
  }

  #admit(entry: Entry): void {
    promised(
      "lost-write",
      entry.index === this.#appliedIndex + 1,
      () => `node ${this.#nodeId} is to apply ${this.#appliedIndex + 1}, was given ${entry.index}`,
    );
    this.#ledger.admit(this.#nodeId, entry);
    this.#appliedIndex = entry.index;
  }

  nextPassiveDeadline(after: number): number {
    return this.#machine.nextPassiveDeadline(after);
  }

  nextDeadline(pauseMs?: number): number | undefined {
    return this.#machine.nextDeadline(pauseMs);
  }

  wanted(now: ClusterTime): readonly Uint8Array[] {
    return this.#machine.wanted(now);
  }

  get isShortOfMemory(): boolean {
    return this.#machine.isShortOfMemory;
  }

  get isSnapshotBehind(): boolean {
    return this.#machine.isSnapshotBehind;
  }

  tidy(): void {
    this.#machine.tidy();
  }

  capture(): StateCapture {
    return this.#machine.capture();
  }

  captureBesideRecords(): ReturnType<KvStateMachine["captureBesideRecords"]> {
    return this.#machine.captureBesideRecords();
  }

  beginRestore(openStore?: OpenStore): StateRestore {
    const restore = this.#machine.beginRestore(openStore);
    return {
      chunk: (bytes) => {
        restore.chunk(bytes);
        this.#clock.work(cost.restoringChunk(bytes.length));
      },
      end: () => {
        restore.end();
        this.#clock.work(cost.swappingIn(this.#machine.reader.keyCount));
        this.#restored(this.#restoringIndex);
        const source = openStore === undefined ? "a snapshot" : "an image or an engine";
        this.#ledger.holdsFields(this.#nodeId, this.reader, source);
      },
    };
  }

  /** Announces that the next restore is from the snapshot at `index`. */
  restoring(index: number): void {
    this.#restoringIndex = index;
  }

  /**
   * Checks a state that was restored from a snapshot. It must equal the one that was saved at that
   * index.
   */
  #restored(index: number): void {
    require(index >= this.#appliedIndex, () =>
      `node ${this.#nodeId} applied ${this.#appliedIndex} and went back to ${index}`);
    this.#appliedIndex = index;
    this.#isCorrupt = false;
    this.#reached(true);
    this.#ledger.snapshot(this.#nodeId, index, this.snapshotHash());
  }

  #reached(isRestored: boolean): void {
    const { revision, hash } = this.#machine;
    this.#ledger.holdsIndexes(this.#nodeId, this.#appliedIndex, this.reader, isRestored);
    this.#ledger.reached(this.#nodeId, this.#appliedIndex, revision, hash.value);
  }

  /** Returns the hash of the whole state, as in a snapshot. */
  snapshotHash(): string {
    return hashOf(this.#machine);
  }
}

function otherThan(hash: string): string {
  return hash.replace(/^./u, (digit) => (digit === "0" ? "1" : "0"));
}

export function hashOf(machine: KvStateMachine): string {
  const capture = machine.capture();
  const hash = new SnapshotHash(capture.summary);
  for (const chunk of capture.chunks()) hash.add(chunk);
  capture.release();
  return hash.text;
}

class SnapshotHash {
  #crc = 0;
  #bytes = 0;
  readonly #summary: string;

  constructor(summary: Uint8Array) {
    this.#summary = Buffer.from(summary).toString("hex");
  }

  get text(): string {
    return `${this.#summary}-${this.#bytes}-${this.#crc.toString(16)}`;
  }

  add(chunk: Uint8Array): void {
    this.#crc = crc32(chunk, this.#crc);
    this.#bytes += chunk.length;
  }
}

export interface StorageEyes {
  readonly nodeId: number;
  readonly clock: SimulatedClock;
  readonly log: DurableLog;
  readonly ledger: Ledger;
  /** Called before entries are written. */
  readonly onAppending: (entries: readonly Entry[]) => void;
  /** Called when a flush has completed. */
  readonly onDurable: () => void;
  readonly onReadBack: () => void;
  readonly onSaved: (index: number) => void;
  readonly onInstalling: (metadata: SnapshotMetadata) => void;
  readonly onAdopting: (index: number) => void;
  readonly onInstalled: (index: number) => void;
}

/** Passes methods that need no check directly to the storage. */
export class WatchedStorage implements Storage {
  readonly #storage: Storage;
  readonly #eyes: StorageEyes;

  constructor(storage: Storage, eyes: StorageEyes) {
    this.#storage = storage;
    this.#eyes = eyes;
  }

  get identity(): Storage["identity"] {
    return this.#storage.identity;
  }

  get restored(): Storage["restored"] {
    return this.#storage.restored;
  }

  releaseRestoredEntries(): void {
    this.#storage.releaseRestoredEntries();
  }

  get aheadOfSnapshot(): Storage["aheadOfSnapshot"] {
    return this.#storage.aheadOfSnapshot;
  }

  get integrity(): Storage["integrity"] {
    return this.#storage.integrity;
  }

  get needsSnapshot(): boolean {
    return this.#storage.needsSnapshot;
  }

  get statistics(): Storage["statistics"] {
    return this.#storage.statistics;
  }

  get isRecovering(): boolean {
    return this.#storage.isRecovering;
  }

  get snapshot(): SnapshotDescription | undefined {
    return this.#storage.snapshot;
  }

  get mayVote(): boolean {
    return this.#storage.mayVote;
  }

  allowVoting(done: () => void): void {
    this.#storage.allowVoting(done);
  }

  markWhole(done: () => void): void {
    this.#storage.markWhole(done);
  }

  readSnapshot(onChunk: (bytes: Uint8Array) => void): void {
    this.#storage.readSnapshot(onChunk);
  }

  persist(batch: PersistBatch, done: () => void): void {
    const durable = this.#eyes.log.persisting(batch);
    this.#eyes.onAppending(batch.entries);
    this.#eyes.clock.work(cost.persisting(batch.entries));
    this.#storage.persist(batch, () => {
      durable();
      this.#eyes.onDurable();
      done();
    });
  }

  readEntries(from: LogIndex, done: (entries: readonly Entry[]) => void): void {
    this.#storage.readEntries(from, (entries) => {
      if (entries.length > 0) this.#eyes.onReadBack();
      done(entries);
    });
  }

  hasRoom(bytes: number): boolean {
    return this.#storage.hasRoom(bytes);
  }

  saveSnapshot(
    description: SnapshotDescription,
    chunks: IterableIterator<Uint8Array>,
    done: (error: Error | undefined) => void,
  ): void {
    const { index } = description.metadata;
    const hash = new SnapshotHash(description.summary);
    const watched = seen(chunks, (chunk) => {
      hash.add(chunk);
      this.#eyes.clock.work(cost.savingChunk(chunk.length));
    });
    const saved = (error: Error | undefined): void => {
      if (error === undefined) {
        this.#eyes.log.snapshotDurable(index);
        this.#eyes.ledger.snapshot(this.#eyes.nodeId, index, hash.text);
        this.#eyes.onSaved(index);
      }
      done(error);
    };
    this.#storage.saveSnapshot(description, watched, saved);
  }

  get isShortOfSpace(): boolean {
    return this.#storage.isShortOfSpace;
  }

  freeBytes(done: (bytes: number) => void): void {
    this.#storage.freeBytes(done);
  }

  openSnapshot(): SnapshotSource | undefined {
    return this.#storage.openSnapshot();
  }

  receiveSnapshot(): SnapshotSink {
    return this.#storage.receiveSnapshot();
  }

  installSnapshot(
    received: ReceivedSnapshot,
    onChunk: (bytes: Uint8Array) => void,
    done: (error: Error | undefined) => void,
  ): void {
    const { metadata } = received.description;
    const durable = this.#eyes.log.installing(metadata);
    this.#storage.installSnapshot(received, onChunk, (error) => {
      if (error === undefined) {
        durable();
        this.#eyes.onInstalling(metadata);
      }
      done(error);
      if (error === undefined) this.#eyes.onInstalled(metadata.index);
    });
  }

  adoptSnapshot(
    received: ReceivedSnapshot,
    onChunk: (bytes: Uint8Array) => void,
    done: (error: Error | undefined) => void,
  ): void {
    const { index } = received.description.metadata;
    this.#storage.adoptSnapshot(received, onChunk, (error) => {
      if (error === undefined) {
        this.#eyes.log.snapshotDurable(index);
        this.#eyes.onAdopting(index);
      }
      done(error);
      if (error === undefined) this.#eyes.onInstalled(index);
    });
  }

  discardSnapshot(received: ReceivedSnapshot): void {
    this.#storage.discardSnapshot(received);
  }

  firstWithin(bytes: number): number {
    return this.#storage.firstWithin(bytes);
  }

  compact(through: number): void {
    this.#storage.compact(through);
  }

  close(done: () => void): void {
    this.#storage.close(done);
  }
}

function* seen(
  chunks: IterableIterator<Uint8Array>,
  see: (chunk: Uint8Array) => void,
): IterableIterator<Uint8Array> {
  for (const chunk of chunks) {
    see(chunk);
    yield chunk;
  }
}
