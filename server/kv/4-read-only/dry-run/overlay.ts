/** An executor for dry runs: its changes go to temporary stores above the stores of the state. */

import type { StoredRecord } from "../../1-store/records/record-store.ts";
import type { Block, Step } from "../../2-commands/command/operation.ts";
import type { BlockDone, StepResult } from "../../2-commands/results/result.ts";
import { REPLY_EXCESS } from "../../3-execution/limits/budget.ts";
import { limitMetBy, limitMetInBlock } from "../../3-execution/limits/limit-met.ts";
import { limitsOf } from "../../3-execution/limits/limits.ts";
import type { Moment } from "../../3-execution/limits/moment.ts";
import { type Measured, withRoom } from "../../3-execution/limits/result-room.ts";
import { type RecordRole, Usage } from "../../3-execution/system/usage.ts";
import type { RecordExecutor } from "../../3-execution/transaction/executor.ts";
import { DraftElements } from "../draft/draft-elements.ts";
import { DraftCollections, DraftHeads } from "../draft/draft-heads.ts";
import { DraftStore } from "../draft/draft-store.ts";
import { LastKey } from "../draft/last-key.ts";
import type { Meter } from "./meter.ts";

export class Overlay {
  readonly lastKey = new LastKey();
  readonly values: DraftStore;
  readonly heads: DraftHeads;
  readonly elements: DraftElements;
  /** The quota usage, including the changes of the overlay. */
  readonly usage: Usage;
  readonly executor: RecordExecutor;
  readonly #meter: Meter;

  /** Records that expire by `dueBy` count as deleted. */
  constructor(base: RecordExecutor, moment: Moment, dueBy: number, meter: Meter) {
    this.#meter = meter;
    const { heads, elements } = base.collections;
    const usage = new Usage().copyFrom(base.usage);
    const counting = (role: RecordRole) =>
      usage.isLimited
        ? (record: StoredRecord, sign: 1 | -1) => usage.count(record.key, record, role, sign)
        : undefined;
    this.usage = usage;
    this.values = new DraftStore(base.records, dueBy, counting("value"), meter, this.lastKey);
    this.heads = new DraftHeads(heads, dueBy, counting("head"), meter, this.lastKey);
    this.elements = new DraftElements(elements, meter, base.revision);
    const collections = new DraftCollections(this.heads, this.elements, base.collections);
    this.executor = base.draft({ records: this.values, collections }, usage, moment);
  }

  /** Executes a step within the budget. Returns undefined if the meter has stopped it. */
  try(part: Step | Block, author: number): StepResult | BlockDone | undefined {
    const meter = this.#meter;
    const { executor } = this;
    const limits = limitsOf(meter.budget, meter.extent !== "short");
    const done = meter.guard(() => executor.executeAlone(part, author, limits));
    if (done === undefined) return undefined;
    meter.spendBytes(executor.left.spentBytes);
    // A stream delivery ends with the entry that fills the reply, and still counts as complete.
    const beyond = -executor.left.answerBytes;
    const met = limitMet(part, done);
    if (beyond >= 0 && (beyond > 2 * limits.elementBytesMax || met !== undefined)) {
      meter.stop ??= REPLY_EXCESS;
    }
    // SPOP and LMPOP check a limit before they do any work that the meter counts.
    if (meter.extent === "short" && (met === "too-many-keys" || met === "too-large")) {
      meter.stop ??= "long";
    } else if (met === "too-many-keys") {
      meter.stop ??= { limit: "elements", most: meter.budget.elementsMax };
    }
    return meter.stop === undefined ? done : undefined;
  }
}

/** Makes a dry run of a step on a new overlay, for its outcome and the size of its result. */
export function tried(
  executor: RecordExecutor,
  part: Step | Block,
  author: number,
  meter: Meter,
): Measured<StepResult | BlockDone | undefined> {
  return withRoom(0, () => new Overlay(executor, executor.moment, 0, meter).try(part, author));
}

function limitMet(part: Step | Block, done: StepResult | BlockDone): ReturnType<typeof limitMetBy> {
  const step = part.kind === "block" ? part.steps[0] : part;
  const result = done.kind === "block" ? done.results[0] : done;
  return limitMetInBlock(part, done) ?? (step && result && limitMetBy(step, result));
}
