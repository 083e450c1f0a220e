/**
 * Tries commands on the newest state, one after the other, and encodes what the log has to do so
 * that they really happen: the same steps, if everything that they read is still the same.
 *
 * It is only valid until the next entry is applied.
 */

import type { ClusterTime } from "../../../../raft/index.ts";
import { commandRoomOf } from "../../../platform/memory.ts";
import { type ByteRange, type Bytes, passingRangeOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString, KvRecord } from "../../1-store/records/record.ts";
import type { Block, Compare, Operation, Run, Step } from "../../2-commands/command/operation.ts";
import type { StreamTime } from "../../2-commands/command/stream-operation.ts";
import { encodeEffects } from "../../2-commands/command/wide-command.ts";
import type { OperationResult, RunDone, StepResult } from "../../2-commands/results/result.ts";
import { describe } from "../../3-execution/collections/described.ts";
import { MergedKeys } from "../../3-execution/collections/merged-keys.ts";
import { BlockSize } from "../../3-execution/level-5/block-size.ts";
import { runAtLevel5 } from "../../3-execution/level-5/runs.ts";
import { WORK } from "../../3-execution/operations/work.ts";
import { namedMaxOf, REPLY_EXCESS } from "../../3-execution/system/budget.ts";
import { Usage } from "../../3-execution/system/usage.ts";
import type { Spent } from "../../3-execution/transaction/budget.ts";
import type { RecordExecutor } from "../../3-execution/transaction/executor.ts";
import {
  type CommandLimits,
  LEVEL_5_LIMITS,
  limitsOf,
} from "../../3-execution/transaction/limits.ts";
import { withRoom } from "../../3-execution/transaction/result-room.ts";
import { namedIn } from "../dry-run/bounds.ts";
import type { Meter } from "../dry-run/meter.ts";
import { Overlay } from "../dry-run/overlay.ts";
import { keyReader } from "../reader/key-reader.ts";
import type { KeyReader } from "../reader/reader.ts";
import { DraftSteps } from "./draft-steps.ts";
import type { DraftStore } from "./draft-store.ts";
import { keyOf, type Postponed, PostponedSteps } from "./postponed-steps.ts";
import { atTime } from "./step-time.ts";
import {
  type Contents,
  canAdd,
  elementsChangedBy,
  isBounded,
  isReplacing,
  kindChangedBy,
  UNREFUSABLE_BYTES_MAX,
} from "./unrefusable.ts";

/** The number of steps, and of conditions, is stored in two bytes. */
const COUNT_MAX = 60_000;
/** With their conditions, these fit into one entry, and into what a leader leaves uncommitted. */
const SHORT_EFFECTS_BYTES_MAX = 3 * 1024 * 1024;
export const EFFECTS_BYTES_MAX = 56 * 1024 * 1024;
/** Nobody sees this result: the script ends, and `meter.stop` says why. */
const STOPPED: StepResult = { kind: "refused", reason: "too-large", at: 0 };

/** What has to happen in the log, and what is expected of it. */
export interface Effects {
  readonly command: Buffer;
  /** How each of its steps ended here; undefined if it was postponed. */
  readonly kinds: readonly (StepResult["kind"] | undefined)[];
}

export class Draft {
  /** Counts the steps since `keep` or `undo`. */
  readonly meter: Meter | undefined;
  readonly #overlay: Overlay;
  readonly #store: DraftStore;
  readonly #heads: DraftStore;
  readonly #executor: RecordExecutor;
  /** The use of quotas with the steps that are kept. */
  readonly #keptUsage = new Usage();
  readonly #author: number;
  /** What the memory of the members allows for the result of a step, and for the conditions. */
  readonly #roomBytes: number;
  /** The same for the encoded steps. */
  readonly #effectsBytesMax: number;
  /** What streams use as the time, here and in the log. */
  readonly #now: StreamTime;
  readonly #steps = new DraftSteps();
  readonly #kinds: Effects["kinds"][number][] = [];
  readonly #postponed = new PostponedSteps((step) => this.#catchUp(step));
  /** The most that the log may have to answer and to write for all steps. */
  readonly #size: BlockSize;
  /** The length of the encoded steps. */
  #bytes = 0;
  /** The number of keys and elements that they name. */
  #named = 0;
  /** What they really used, which is more if they change what others of them added or moved. */
  #spent: Spent = { answerBytes: 0, writtenBytes: 0, elements: 0, compared: 0 };

  /** With a meter, steps are executed as from feature level 6 on. */
  constructor(
    executor: RecordExecutor,
    time: ClusterTime,
    author = 0,
    wallMs = 0,
    meter?: Meter,
    roomBytes = Number.POSITIVE_INFINITY,
  ) {
    this.#roomBytes = roomBytes < REPLY_EXCESS.most ? roomBytes : Number.POSITIVE_INFINITY;
    const { changeBytes, encodedBytes } = commandRoomOf(roomBytes);
    if (meter !== undefined) meter.heldBytesMax = changeBytes;
    this.#effectsBytesMax = encodedBytes;
    this.#now = { time, wallMs };
    const overlay = new Overlay(executor, { time, wallMs, index: 0, author }, time, meter);
    this.#overlay = overlay;
    this.meter = meter;
    this.#store = overlay.values;
    this.#heads = overlay.heads;
    this.#executor = overlay.executor;
    this.#keptUsage.copyFrom(overlay.usage);
    this.#author = author;
    this.#size = new BlockSize(executor, []);
  }

  get revision(): number {
    return this.#store.revision;
  }

  /** Whether the keys that were looked at are too many to become the conditions of the effects. */
  get hasSeenTooMuch(): boolean {
    return Math.max(this.#store.seenBytes, this.#heads.seenBytes) > 2 * this.#roomBytes;
  }

  /** Whether it is more than one command of the log can do. */
  get isFull(): boolean {
    if (this.meter !== undefined) return this.meter.stop !== undefined;
    const { answeredBytes, writtenBytes, elements, compared } = this.#size;
    const spent = this.#spent;
    return (
      spent.answerBytes >= LEVEL_5_LIMITS.answerBytesMax ||
      spent.writtenBytes > LEVEL_5_LIMITS.writtenBytesMax ||
      // As far as a block may go (transaction/budget.ts).
      spent.elements >= 2 * LEVEL_5_LIMITS.elementsMax ||
      spent.compared >= 2 * LEVEL_5_LIMITS.comparedMax ||
      compared > LEVEL_5_LIMITS.comparedMax ||
      elements > LEVEL_5_LIMITS.elementsMax ||
      answeredBytes > LEVEL_5_LIMITS.answerBytesMax ||
      writtenBytes > LEVEL_5_LIMITS.writtenBytesMax ||
      this.#bytes > LEVEL_5_LIMITS.writtenBytesMax ||
      Math.max(this.#steps.count, this.#store.seen.size + this.#heads.seen.size) > COUNT_MAX
    );
  }

  hasChanged(key: ByteString): boolean {
    if (this.#postponed.lastOf(key) !== undefined) return true;
    return this.#store.hasChanged(key) || this.#heads.hasChanged(key);
  }

  /** The number of steps that changed something. */
  get stepCount(): number {
    return this.#steps.count;
  }

  get hasReadRanges(): boolean {
    return this.#store.hasReadRanges || this.#heads.hasReadRanges;
  }

  /** Whether the log cannot check that everything is still the same: a range, or a quota. */
  get needsAlone(): boolean {
    return this.hasReadRanges || this.#overlay.usage.hasAllowedGrowth;
  }

  /**
   * See `KvReader`. Must be read before the next step. It is made on demand, because V8 allocates
   * getters in its old generation, from where they would keep each draft until a full collection.
   */
  get withCollections(): Omit<KeyReader, "changesAfter"> {
    this.#postponed.executeAll();
    const { records, collections, expiring, revision } = this.#executor;
    const reader = keyReader(() => ({ records, collections, expiring }));
    const store = this.#store;
    return {
      ...reader,
      get keyCount() {
        store.hasReadRanges = true;
        return reader.keyCount;
      },
      pin: () => ({ ...reader, revision, release: () => {} }),
    };
  }

  #hasSeenDue(): boolean {
    return this.#store.hasSeenDue || this.#heads.hasSeenDue;
  }

  #changes(): number {
    return this.#store.changes + this.#heads.changes;
  }

  /** Prepares the stores for a key. */
  #rangeOf(key: ByteString): ByteRange {
    this.#postponed.execute(key);
    return this.#overlay.lastKey.set(passingRangeOf(key), key);
  }

  /** Spares the stores the conversion of a step's key back into its text. */
  #withKey(step: Step, key: ByteString | undefined): Step {
    if (key !== undefined && step.kind === "operation" && "key" in step.operation) {
      this.#overlay.lastKey.set(step.operation.key, key);
    }
    return step;
  }

  get(key: ByteString): KvRecord | undefined {
    return new MergedKeys(this.#store, this.#heads).get(this.#rangeOf(key));
  }

  /** Returns what a key has, without its value or its elements. */
  describe(key: ByteString): KvRecord | undefined {
    const range = this.#rangeOf(key);
    const record = this.#store.find(range);
    if (record !== undefined) return describe(record, undefined);
    const head = this.#heads.find(range);
    return head && describe(head, head);
  }

  do(wanted: Step<Bytes>): StepResult {
    const { meter } = this;
    if (meter !== undefined && wanted.kind === "transaction") {
      const { compares, whenMet } = wanted.transaction;
      if (compares.length === 0 && whenMet.every(isPlainDelete)) return this.#deleteEach(whenMet);
    }
    const key = this.#postponed.executeBefore(wanted);
    this.#steps.write(atTime(wanted, this.#now));
    const step = this.#withKey(this.#steps.read(this.#steps.offset), key);
    const changes = this.#changes();
    // As the log does it: everything, or nothing.
    const block: Block = { kind: "block", compares: [], steps: [step] };
    const result = meter === undefined ? this.#doAtLevel5(block) : this.#try(block, meter);
    if (result === STOPPED || this.#changes() === changes) return result;
    this.#bytes += this.#steps.add(wanted);
    this.#kinds.push(result.kind);
    this.#countSpent();
    if (meter === undefined) this.#size.add(step);
    else this.#limitEffects(meter, namedIn(step));
    return result;
  }

  /** For a step whose result is not needed. Returns false if it must be executed with `do`. */
  postpone(step: Step<Bytes>): boolean {
    const { meter } = this;
    const key = keyOf(step);
    if (meter === undefined || step.kind !== "operation" || key === undefined) return false;
    const { operation } = step;
    if ((operation.kind === "take" || isPlainDelete(operation)) && this.#isAbsent(key)) return true;
    // A long script may come near the budget, so its steps must be counted exactly.
    if (meter.extent !== "short" || this.#overlay.usage.isLimited) return false;
    const contents = this.#contentsFor(key, operation);
    if (contents === undefined && !isReplacing(operation)) return false;
    const size = this.#steps.write(atTime(step, this.#now));
    if (size > UNREFUSABLE_BYTES_MAX) return false;
    this.#postponed.add({ key, offset: this.#steps.offset, contents });
    this.#bytes += this.#steps.add(step);
    this.#kinds.push(undefined);
    const named = namedIn(step);
    meter.keyChanged(size);
    if (contents !== undefined) meter.spend(elementsChangedBy(operation, named) * WORK.change);
    this.#limitEffects(meter, named);
    return true;
  }

  /** Returns the collection that an operation changes, if nothing can refuse that. */
  #contentsFor(key: ByteString, operation: Operation<Bytes>): Contents | undefined {
    let contents = this.#postponed.lastOf(key)?.contents;
    const kind = kindChangedBy(operation, contents === undefined);
    if (kind === undefined) return undefined;
    if (contents === undefined) {
      const range = this.#rangeOf(key);
      const head = this.#executor.collections.headOf(range);
      if (head === undefined && this.#store.find(range) !== undefined) return undefined;
      if (!canAdd(operation, head, this.#overlay.elements)) return undefined;
      contents = head ?? { kind, length: 0 };
    }
    return contents.kind === kind && isBounded(operation, contents) ? contents : undefined;
  }

  #catchUp({ offset, key }: Postponed): void {
    const { meter } = this;
    const step = this.#withKey(this.#steps.read(offset), key);
    meter?.without(() =>
      this.#executor.executeAlone(step, this.#author, limitsOf(meter.budget, false)),
    );
  }

  /** Nothing can refuse these, so the log needs only the deletions of the keys that exist. */
  #deleteEach(operations: readonly Operation<Bytes>[]): StepResult {
    const { revision } = this;
    const results: OperationResult[] = [];
    for (const operation of operations) {
      const step = { kind: "operation", operation } as const;
      const { stepCount } = this;
      const result = this.postpone(step) ? undefined : this.do(step);
      if (result?.kind === "refused") return result;
      if (this.isFull) return STOPPED;
      results.push({ kind: "deleted", deleted: this.stepCount - stepCount, revision });
    }
    return { kind: "transaction", succeeded: true, revision, results };
  }

  #isAbsent(text: ByteString): boolean {
    if (this.#postponed.lastOf(text)?.contents !== undefined) return false;
    const key = this.#rangeOf(text);
    return (this.#store.find(key) ?? this.#executor.collections.find(key)) === undefined;
  }

  /** Executes a read of this key. The log never gets it, so it is not encoded. */
  read(key: ByteString, operation: Operation, meter: Meter): StepResult {
    this.#postponed.execute(key);
    return this.#try(this.#withKey({ kind: "operation", operation }, key), meter);
  }

  #try(part: Step | Block, meter: Meter): StepResult {
    const done =
      this.#roomBytes === Number.POSITIVE_INFINITY
        ? this.#overlay.try(part, this.#author, meter)
        : this.#tryInRoom(part, meter);
    return (done?.kind === "block" ? done.results[0] : done) ?? STOPPED;
  }

  #tryInRoom(part: Step | Block, meter: Meter): ReturnType<Overlay["try"]> {
    const most = this.#roomBytes;
    const { result, bytes } = withRoom(most, () => this.#overlay.try(part, this.#author, meter));
    if (bytes <= most) return result;
    meter.stop ??= { limit: "reply", most };
    return undefined;
  }

  #doAtLevel5(block: Block): StepResult {
    const [done] = runAtLevel5(this.#executor, [block], this.#author).results;
    const result = done?.kind === "block" ? done.results[0] : this.#explained(done, block);
    if (result === undefined) throw new Error("a step has one result");
    return result;
  }

  /** The log executes all steps as one block, which must fit into its entries and its result. */
  #limitEffects(meter: Meter, named: number): void {
    this.#named += named;
    const most = namedMaxOf(meter.budget);
    if (this.#named > most) meter.stop ??= { limit: "elements", most };
    const isShort = meter.extent === "short";
    if (this.#bytes > (isShort ? SHORT_EFFECTS_BYTES_MAX : EFFECTS_BYTES_MAX)) {
      meter.stop ??= isShort ? "long" : { limit: "bytes", most: EFFECTS_BYTES_MAX };
    }
    if (this.#bytes > this.#effectsBytesMax) {
      meter.stop ??= { limit: "memory", most: this.#effectsBytesMax };
    }
    if (this.#spent.answerBytes >= REPLY_EXCESS.most) meter.stop ??= REPLY_EXCESS;
  }

  /** Executes a whole command as the log would. It does not become a part of `effects`. */
  run(run: Run, author: number, limits?: CommandLimits): RunDone {
    const done = runAtLevel5(this.#executor, run, author, limits);
    this.#countSpent();
    return done;
  }

  #countSpent(): void {
    const { answerBytes, writtenBytes, elements, compared } = this.#executor.left.spent;
    this.#spent = {
      answerBytes: this.#spent.answerBytes + answerBytes,
      writtenBytes: this.#spent.writtenBytes + writtenBytes,
      elements: this.#spent.elements + elements,
      compared: this.#spent.compared + compared,
    };
  }

  /** The log gives one reason for all blocks that would do too much, but a step has its own. */
  #explained(result: StepResult | undefined, { steps }: Block): StepResult | undefined {
    if (result?.kind !== "refused" || result.reason !== "too-large") return result;
    const { elements, compared } = new BlockSize(this.#executor, steps);
    const isMany = elements > LEVEL_5_LIMITS.elementsMax || compared > LEVEL_5_LIMITS.comparedMax;
    return isMany ? { ...result, reason: "too-many-keys" } : result;
  }

  /** All steps until now belong together with the later ones. */
  keep(): void {
    for (const store of [this.#store, this.#heads, this.#overlay.elements]) store.keep();
    this.#keptUsage.copyFrom(this.#overlay.usage);
    this.#steps.keep();
    this.#postponed.keep();
    this.meter?.restart();
  }

  /** Undoes the steps since `keep`. */
  undo(): void {
    for (const store of [this.#store, this.#heads, this.#overlay.elements]) store.undo();
    if (this.hasSeenTooMuch) for (const store of [this.#store, this.#heads]) store.forgetSeen();
    this.#overlay.usage.copyFrom(this.#keptUsage);
    this.#steps.undo();
    this.#postponed.undo(this.#steps.offset);
    this.#kinds.length = this.#steps.count;
    this.meter?.restart();
  }

  /**
   * Undefined if nothing was read or changed, unless an entry `isNeeded` for another reason. Reads
   * need an entry, too: only its commit shows that this node still led when it made them.
   *
   * `isNext`: the log gets no write before the effects. Keys may then expire, but none can appear.
   */
  effects(isNeeded = false, isNext = false): Effects | undefined {
    const [values, heads] = [this.#store, this.#heads];
    const hasRead = values.seen.size + heads.seen.size > 0 || this.hasReadRanges;
    if (!hasRead && this.#steps.count === 0 && !isNeeded) return undefined;
    const compares: Compare<Bytes>[] = [];
    const require = (key: ByteString, operand: number): void => {
      // The look-up of the operand may be the first to meet a record that is due.
      const staysAbsent = operand === 0 && isNext && !this.#hasSeenDue();
      if (!staysAbsent) compares.push({ kind: "revision", key, operator: "=", operand });
    };
    // What changes an element also changes the head.
    for (const [key, revision] of values.seen) require(key, revision || heads.revisionOf(key));
    for (const [key, revision] of heads.seen) {
      if (!values.seen.has(key)) require(key, revision || values.revisionOf(key));
    }
    const context = this.#author === 0 ? {} : { principal: this.#author };
    const command = encodeEffects(compares, this.#steps, context, this.meter !== undefined);
    return { command, kinds: this.#kinds };
  }
}

function isPlainDelete(operation: Operation<Bytes>): boolean {
  return operation.kind === "delete" && isReplacing(operation);
}
