/**
 * Tries commands on the newest state, one after the other, and encodes what the log has to do so
 * that they really happen: the same steps, if everything that they read is still the same.
 *
 * It is only valid until the next entry is applied.
 */
import type { ClusterTime } from "../../../raft/index.ts";
import type { RunDone, StepResult } from "../answers/result.ts";
import { Collections } from "../collections/collections.ts";
import { bytesOfCollection } from "../collections/head.ts";
import { keyReader } from "../collections/key-reader.ts";
import { decodeCommand } from "../command/command-decoder.ts";
import type { Bytes, Compare, Run, Step } from "../command/operation.ts";
import type { StreamTime } from "../command/stream-operation.ts";
import { encodeRun } from "../command/wide-command.ts";
import { passingRangeOf } from "../store/byte-range.ts";
import { countKeys, countPage, listPage } from "../store/list-page.ts";
import type {
  Counted,
  KeyReader,
  ListPage,
  ListQuery,
  PinnedReader,
  WalkQuery,
} from "../store/reader.ts";
import type { ByteString, KvRecord } from "../store/record.ts";
import type { StoredRecord } from "../store/record-store.ts";
import { type BytesOf, bytesOfRecord } from "../store/version.ts";
import { Usage } from "../system/usage.ts";
import { BlockSize } from "../transaction/block-size.ts";
import type { Spent } from "../transaction/budget.ts";
import type { RecordExecutor } from "../transaction/executor.ts";
import { COMMAND_LIMITS } from "../transaction/limits.ts";
import { DraftElements } from "./draft-elements.ts";
import { DraftStore } from "./draft-store.ts";
import { atTime } from "./step-time.ts";

/** The number of steps, and of conditions, is stored in two bytes. */
const COUNT_MAX = 60_000;

/** What has to happen in the log, and what is expected of it. */
export interface Effects {
  readonly command: Buffer;
  /** Its steps, and how each of them ended here. */
  readonly results: readonly StepResult[];
}

export class Draft {
  /** See `KvReader`. */
  readonly withCollections: Omit<KeyReader, "changesAfter">;
  readonly #store: DraftStore;
  readonly #heads: DraftStore;
  readonly #elements: DraftElements;
  readonly #executor: RecordExecutor;
  /** The use of quotas with all steps, and with those that are kept. */
  readonly #usage = new Usage();
  readonly #keptUsage = new Usage();
  readonly #author: number;
  /** What streams use as the time, here and in the log. */
  readonly #now: StreamTime;
  readonly #steps: Step<Bytes>[] = [];
  readonly #results: StepResult[] = [];
  #kept = 0;
  /** The most that the log may have to answer and to write for all steps. */
  readonly #size: BlockSize;
  /** The length of the encoded steps. */
  #bytes = 0;
  /** What they really used, which is more if they change what others of them added or moved. */
  #spent: Spent = { answerBytes: 0, writtenBytes: 0, elements: 0, compared: 0 };

  constructor(executor: RecordExecutor, time: ClusterTime, author = 0, wallMs = 0) {
    this.#now = { time, wallMs };
    const { heads, elements, deadlines } = executor.collections;
    const usage = this.#usage.copyFrom(executor.usage);
    this.#keptUsage.copyFrom(usage);
    const counting = (bytesOf: BytesOf) =>
      usage.isLimited
        ? (record: StoredRecord, sign: 1 | -1) => usage.count(record.key, bytesOf(record), sign)
        : undefined;
    this.#store = new DraftStore(executor.records, time, counting(bytesOfRecord));
    this.#heads = new DraftStore(heads, time, counting(bytesOfCollection));
    this.#elements = new DraftElements(elements);
    this.#author = author;
    this.#size = new BlockSize(executor, []);
    const moment = { time, wallMs, index: 0, author };
    const collections = new Collections(this.#heads, this.#elements, deadlines);
    this.#executor = executor.draft({ records: this.#store, collections }, usage, moment);
    this.withCollections = this.#readerOfAllKeys();
  }

  get revision(): number {
    return this.#store.revision;
  }

  get keyCount(): number {
    this.#store.hasReadRanges = true;
    return this.#store.size;
  }

  /** Whether it is more than one command of the log can do. */
  get isFull(): boolean {
    const { answeredBytes, writtenBytes, elements, compared } = this.#size;
    const spent = this.#spent;
    return (
      spent.answerBytes >= COMMAND_LIMITS.answerBytesMax ||
      spent.writtenBytes > COMMAND_LIMITS.writtenBytesMax ||
      // As far as a block may go (transaction/budget.ts).
      spent.elements >= 2 * COMMAND_LIMITS.elementsMax ||
      spent.compared >= 2 * COMMAND_LIMITS.comparedMax ||
      compared > COMMAND_LIMITS.comparedMax ||
      elements > COMMAND_LIMITS.elementsMax ||
      answeredBytes > COMMAND_LIMITS.answerBytesMax ||
      writtenBytes > COMMAND_LIMITS.writtenBytesMax ||
      this.#bytes > COMMAND_LIMITS.writtenBytesMax ||
      Math.max(this.#steps.length, this.#store.seen.size + this.#heads.seen.size) > COUNT_MAX
    );
  }

  hasChanged(key: ByteString): boolean {
    return this.#store.hasChanged(key) || this.#heads.hasChanged(key);
  }

  /** The state as it is now. Must be read before the next step. */
  pin(): PinnedReader {
    return {
      revision: this.revision,
      get: (key) => this.get(key),
      list: (query) => this.list(query),
      count: (query) => this.count(query),
      countKeys: (start, end) => this.countKeys(start, end),
      release: () => {},
    };
  }

  /** The number of steps that changed something. */
  get stepCount(): number {
    return this.#steps.length;
  }

  get hasReadRanges(): boolean {
    return this.#store.hasReadRanges || this.#heads.hasReadRanges;
  }

  /** Whether the log cannot check that everything is still the same: a range, or a quota. */
  get needsAlone(): boolean {
    return this.hasReadRanges || this.#usage.hasAllowedGrowth;
  }

  #readerOfAllKeys(): Omit<KeyReader, "changesAfter"> {
    const { records, collections, expiring } = this.#executor;
    const reader = keyReader(() => ({ records, collections, expiring }));
    const { revision } = this;
    const countAll = (): number => this.keyCount + collections.size;
    return {
      ...reader,
      get keyCount() {
        return countAll();
      },
      pin: () => ({ ...reader, revision, release: () => {} }),
    };
  }

  get #changes(): number {
    return this.#store.changes + this.#heads.changes;
  }

  get(key: ByteString): KvRecord | undefined {
    return this.#store.find(passingRangeOf(key))?.copy();
  }

  list(query: ListQuery): ListPage {
    return listPage(this.#store, query);
  }

  count(query: WalkQuery): Counted {
    return countPage(this.#store, query);
  }

  countKeys(start: ByteString, end: ByteString | undefined): number {
    return countKeys(this.#store, start, end);
  }

  do(wanted: Step<Bytes>): StepResult {
    const step = atTime(wanted, this.#now);
    const changes = this.#changes;
    // As the log does it: everything, or nothing.
    const encoded = encodeRun([{ kind: "block", compares: [], steps: [step] }], {});
    const command = decodeCommand(encoded);
    if (command.kind !== "run") throw new Error("a step is encoded as it is decoded");
    const [done] = this.#executor.run(command.run, this.#author).results;
    const result = done?.kind === "block" ? done.results[0] : this.#explained(done, command.run);
    if (result === undefined) throw new Error("a step has one result");
    if (this.#changes > changes) {
      this.#steps.push(step);
      this.#bytes += encoded.length;
      this.#countSpent();
      for (const one of command.run) {
        if (one.kind === "block") for (const each of one.steps) this.#size.add(each);
      }
      this.#results.push(result);
    }
    return result;
  }

  /** Executes a whole command as the log would. It does not become a part of `effects`. */
  run(run: Run, author: number): RunDone {
    const done = this.#executor.run(run, author);
    this.#countSpent();
    return done;
  }

  #countSpent(): void {
    const { answerBytes, writtenBytes, elements, compared } = this.#executor.spent;
    this.#spent = {
      answerBytes: this.#spent.answerBytes + answerBytes,
      writtenBytes: this.#spent.writtenBytes + writtenBytes,
      elements: this.#spent.elements + elements,
      compared: this.#spent.compared + compared,
    };
  }

  /** The log gives one reason for all blocks that would do too much, but a step has its own. */
  #explained(result: StepResult | undefined, run: Run): StepResult | undefined {
    if (result?.kind !== "refused" || result.reason !== "too-large") return result;
    const steps = run.flatMap((part) => (part.kind === "block" ? part.steps : []));
    const { elements, compared } = new BlockSize(this.#executor, steps);
    const isMany = elements > COMMAND_LIMITS.elementsMax || compared > COMMAND_LIMITS.comparedMax;
    return isMany ? { ...result, reason: "too-many-keys" } : result;
  }

  /** All steps until now belong together with the later ones. */
  keep(): void {
    for (const store of [this.#store, this.#heads, this.#elements]) store.keep();
    this.#keptUsage.copyFrom(this.#usage);
    this.#kept = this.#steps.length;
  }

  /** Undoes the steps since `keep`. */
  undo(): void {
    for (const store of [this.#store, this.#heads, this.#elements]) store.undo();
    this.#usage.copyFrom(this.#keptUsage);
    this.#steps.length = this.#kept;
    this.#results.length = this.#kept;
  }

  /**
   * Undefined if nothing was read or changed, unless an entry `isNeeded` for another reason. Reads
   * need an entry, too: only its commit shows that this node still led when it made them.
   */
  effects(isNeeded = false): Effects | undefined {
    const seen = new Set([...this.#store.seen.keys(), ...this.#heads.seen.keys()]);
    const hasRead = seen.size > 0 || this.hasReadRanges;
    if (!hasRead && this.#steps.length === 0 && !isNeeded) return undefined;
    const compares: Compare<Bytes>[] = [];
    for (const key of seen) {
      // What changes an element also changes the head.
      const operand = this.#store.revisionOf(key) || this.#heads.revisionOf(key);
      compares.push({ kind: "revision", key, operator: "=", operand });
    }
    const block = { kind: "block", compares, steps: this.#steps } as const;
    const author = this.#author;
    const command = encodeRun([block], author === 0 ? {} : { principal: author });
    return { command, results: this.#results };
  }
}
