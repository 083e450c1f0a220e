/**
 * The draft of a long script. It postpones more kinds of writes than that of a short script, and
 * merges repeated writes of a key (merged-step.ts).
 *
 * - The steps reach the log in the order of their last writes, so keys change in the same order.
 * - Only the meter's exact count may refuse a script. A postponed write reserves an upper bound,
 *   and once the reserve would reach a limit, all postponed steps are executed and counted.
 */

import type { Bytes } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { Operation, Step } from "../../2-commands/command/operation.ts";
import type { BlockDone, StepResult } from "../../2-commands/results/result.ts";
import { namedBy } from "../../3-execution/operations/table.ts";
import { Draft, type Effects } from "./draft.ts";
import { contentBytesOf, MergedStep, STEP_BYTES } from "./merged-step.ts";
import { keyOf, type Postponed } from "./postponed-steps.ts";
import { atTime } from "./step-time.ts";
import {
  elementsChangedBy,
  isPlainDelete,
  isReplacing,
  kindChangedBy,
  kindPerhapsChangedBy,
  UNREFUSABLE_BYTES_MAX,
} from "./unrefusable.ts";

/** Steps that wait for further writes use more memory than encoded ones. */
const OPEN_STEPS_MAX = 4_096;
/**
 * A step that changes nothing still counts against the limits of the effects, and can leave a head
 * in the cache of the replicas (3-execution/collections/head-cache.ts), which slows every lookup.
 */
const UNCERTAIN_STEPS_MAX = 64;
/** A write that replaces a key may remove a collection, too. */
const CHANGES_OF_REPLACING = 2;
/** The record of an element contains a long name twice. */
const WRITTEN_PER_BYTE = 2;
/** Upper bounds on what draft-store.ts holds. A new score changes three records. */
const HELD_PER_CHANGE = 1_024;
const HELD_PER_BYTE = 16;

export class LongDraft extends Draft {
  /** The postponed steps that are not encoded yet. They follow all encoded steps. */
  #open: MergedStep[] = [];
  #writes = 0;
  #uncertainSteps = 0;
  /** Upper bounds on what the postponed steps since `keep` will add to the meter. */
  #reservedChanges = 0;
  #reservedBytes = 0;
  /** The steps before this position belong to earlier scripts. */
  #keptOffset = 0;

  override get stepCount(): number {
    return this.steps.count + this.#open.length;
  }

  override postpone(step: Step<Bytes>): boolean {
    const key = keyOf(step);
    if (step.kind !== "operation" || key === undefined) return false;
    const { operation } = step;
    if (this.mayMeetDueFields(operation)) return false;
    const bytes = contentBytesOf(operation);
    const last = this.postponed.lastOf(key);
    if (last instanceof MergedStep && last.canJoin(operation, bytes)) {
      if (!this.#reserve(1, bytes)) return false;
      last.join(operation, bytes);
      this.#noteWrite(last, 1);
      return true;
    }
    const isDelete = isPlainDelete(operation);
    if (isDelete && last instanceof MergedStep && last.isRemoval) this.postponed.execute(key);
    if ((isDelete || operation.kind === "take") && this.isAbsent(key)) return true;
    return this.#openStep(key, operation, STEP_BYTES + key.length + bytes);
  }

  #openStep(key: ByteString, operation: Operation<Bytes>, bytes: number): boolean {
    if (bytes > UNREFUSABLE_BYTES_MAX || this.isConstrained(key)) return false;
    const isUncertain = kindPerhapsChangedBy(operation) !== undefined;
    if (isUncertain && this.#uncertainSteps === UNCERTAIN_STEPS_MAX) return false;
    const kindOf = isUncertain ? kindPerhapsChangedBy : kindChangedBy;
    const contents = this.contentsFor(key, operation, kindOf);
    if (contents === undefined && !isReplacing(operation)) return false;
    const named = namedBy(operation);
    const changes = contents ? elementsChangedBy(operation, named) : CHANGES_OF_REPLACING;
    if (!this.#reserve(changes, bytes)) return false;
    if (isUncertain) this.#uncertainSteps += 1;
    if (this.#open.length === OPEN_STEPS_MAX) this.#encodeOpenSteps();
    const step = new MergedStep(key, contents, operation, bytes);
    const before = this.postponed.lastOf(key);
    if (before instanceof MergedStep) step.named = before.named;
    this.#open.push(step);
    this.postponed.add(step);
    this.#noteWrite(step, named);
    return true;
  }

  #noteWrite(step: MergedStep, named: number): void {
    this.#writes += 1;
    step.position = this.#writes;
    step.named += named;
    this.limitEffects(named);
  }

  /** Returns false if a limit is too near. The meter's count is then exact. */
  #reserve(moreChanges: number, moreBytes: number): boolean {
    const changes = this.#reservedChanges + moreChanges;
    const bytes = this.#reservedBytes + moreBytes;
    const heldBytes = HELD_PER_CHANGE * changes + HELD_PER_BYTE * bytes;
    const hasRoom =
      bytes <= this.effectsRoomBytes &&
      this.meter.hasRoomFor(changes, WRITTEN_PER_BYTE * bytes, heldBytes);
    this.#reservedChanges = hasRoom ? changes : 0;
    this.#reservedBytes = hasRoom ? bytes : 0;
    if (!hasRoom) this.postponed.executeAll();
    return hasRoom;
  }

  #encodeOpenSteps(): void {
    if (this.#open.length === 0) return;
    const { steps } = this;
    for (const open of this.#open.sort((one, other) => one.position - other.position)) {
      const step = { kind: "operation", operation: open.close(steps.offset) } as const;
      steps.write(atTime(step, this.at));
      this.bytes += steps.add(step);
      this.kinds.push(undefined);
    }
    this.#open = [];
    this.limitEffects(0);
  }

  /** The only postponed writes of a list are pushes, so its length is known without them. */
  override read(key: ByteString, operation: Operation): StepResult {
    const last = this.postponed.lastOf(key);
    if (
      !(last instanceof MergedStep) ||
      last.contents?.kind !== "list" ||
      !isListLength(operation)
    ) {
      return super.read(key, operation);
    }
    const length = last.contents.length + last.named;
    return { kind: "elements", length, count: length, items: [], isMore: false };
  }

  protected override catchUp(step: Postponed): void {
    if (step.offset === Number.POSITIVE_INFINITY) this.#encodeOpenSteps();
    if (step.offset < this.#keptOffset) {
      super.catchUp(step);
      return;
    }
    const result = this.executePostponed(step);
    if (!(step instanceof MergedStep && step.isMerged)) return;
    // The budget counts the key once for each write that has changed it.
    for (let left = changesIn(result); left > 1; left -= 1) this.meter.keyChanged(0);
  }

  protected override doStep(wanted: Step<Bytes>): StepResult {
    this.#encodeOpenSteps();
    const result = super.doStep(wanted);
    if (this.#reservedChanges > 0 && !this.isFull) this.#reserve(0, 0);
    return result;
  }

  override keep(): void {
    this.#encodeOpenSteps();
    this.#keptOffset = this.steps.offset;
    this.#reservedChanges = 0;
    this.#reservedBytes = 0;
    super.keep();
  }

  override undo(): void {
    this.#open = [];
    this.#reservedChanges = 0;
    this.#reservedBytes = 0;
    super.undo();
  }

  override effects(isNeeded?: boolean, isNext?: boolean): Effects | undefined {
    this.#encodeOpenSteps();
    return super.effects(isNeeded, isNext);
  }
}

function changesIn(result: StepResult | BlockDone): number {
  if (result.kind === "changed") return result.created + result.changed;
  return result.kind === "elements" ? result.count : 0;
}

function isListLength(read: Operation): boolean {
  if (read.kind !== "elements" || read.of !== "list" || read.shows !== "count") return false;
  return read.pick.by === "rank" && read.pick.first === 0 && read.pick.last === -1;
}
