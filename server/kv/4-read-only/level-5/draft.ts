/**
 * The draft of a cluster below feature level 6. At those levels, the log executes the effects
 * within the fixed limits, and refuses a block whose predicted size exceeds them. So this draft
 * makes the same prediction.
 */

import type { Bytes } from "../../1-store/bytes/byte-range.ts";
import type { Block, Run, Step } from "../../2-commands/command/operation.ts";
import type { RunDone, StepResult } from "../../2-commands/results/result.ts";
import { BlockSize } from "../../3-execution/level-5/block-size.ts";
import { runAtLevel5 } from "../../3-execution/level-5/runs.ts";
import type { Spent } from "../../3-execution/limits/allowance.ts";
import type { Moment } from "../../3-execution/limits/moment.ts";
import type { RecordExecutor } from "../../3-execution/transaction/executor.ts";
import { Draft } from "../draft/draft.ts";
import { IdleMeter } from "./idle-meter.ts";

/** The number of steps, and of conditions, is stored in two bytes. */
const COUNT_MAX = 60_000;

export class Level5Draft extends Draft {
  override readonly canRead = false;
  protected override readonly isTried = false;
  /** The predicted upper bounds on the reply and the writes of all steps. */
  readonly #size: BlockSize;
  /** What the steps really used: more than predicted if they change data from earlier steps. */
  #spent: Spent = { answerBytes: 0, writtenBytes: 0, elements: 0, compared: 0 };

  constructor(executor: RecordExecutor, moment: Moment, roomBytes?: number) {
    super(executor, moment, new IdleMeter(), roomBytes);
    this.#size = new BlockSize(executor, []);
  }

  override get budget(): undefined {
    return undefined;
  }

  override get isFull(): boolean {
    const { answerBytesMax, writtenBytesMax, elementsMax, comparedMax } = this.limits;
    const { answeredBytes, writtenBytes, elements, compared } = this.#size;
    const spent = this.#spent;
    return (
      spent.answerBytes >= answerBytesMax ||
      spent.writtenBytes > writtenBytesMax ||
      // A block may overdraw its allowance by as much again (`Allowance.isOverdrawn`).
      spent.elements >= 2 * elementsMax ||
      spent.compared >= 2 * comparedMax ||
      compared > comparedMax ||
      elements > elementsMax ||
      answeredBytes > answerBytesMax ||
      writtenBytes > writtenBytesMax ||
      this.bytes > writtenBytesMax ||
      Math.max(this.stepCount, this.seenCount) > COUNT_MAX
    );
  }

  override do(step: Step<Bytes>): StepResult {
    return this.doStep(step);
  }

  override postpone(): boolean {
    return false;
  }

  /** Executes a whole command as the log would, without adding it to `effects`. */
  run(run: Run, author: number): RunDone {
    const done = runAtLevel5(this.executor, run, author);
    this.#countSpent();
    return done;
  }

  protected override execute(part: Step | Block): StepResult {
    const [done] = runAtLevel5(this.executor, [part], this.author).results;
    const result = done?.kind === "block" ? done.results[0] : this.#explained(done, part);
    if (result === undefined) throw new Error("a step has one result");
    return result;
  }

  protected override count(step: Step): void {
    this.#countSpent();
    this.#size.add(step);
  }

  #countSpent(): void {
    const { answerBytes, writtenBytes, elements, compared } = this.executor.left.spent;
    this.#spent = {
      answerBytes: this.#spent.answerBytes + answerBytes,
      writtenBytes: this.#spent.writtenBytes + writtenBytes,
      elements: this.#spent.elements + elements,
      compared: this.#spent.compared + compared,
    };
  }

  /** The log refuses every oversized block as `too-large`; this finds the step's exact reason. */
  #explained(result: StepResult | undefined, part: Step | Block): StepResult | undefined {
    if (part.kind !== "block") return result;
    if (result?.kind !== "refused" || result.reason !== "too-large") return result;
    const { elements, compared } = new BlockSize(this.executor, part.steps);
    const isMany = elements > this.limits.elementsMax || compared > this.limits.comparedMax;
    return isMany ? { ...result, reason: "too-many-keys" } : result;
  }
}
