/** What the operations of one command may still do together (limits.ts). */
import { type CommandLimits, FIXED_LIMITS } from "./limits.ts";

/** A short element costs about as much in an answer as so many bytes. */
export const ELEMENT_ANSWER_BYTES = 64;

export type Spent = Readonly<
  Record<"answerBytes" | "compared" | "elements" | "writtenBytes", number>
>;

export class Allowance {
  /** The remaining size of values in the answer. */
  answerBytes = 0;
  /**
   * The remaining size of values that are created from others. Values in the command do not count.
   */
  writtenBytes = 0;
  /** How many elements of collections can still be written or removed. */
  elements = 0;
  /** How many items of lists can still be compared with a value. */
  compared = 0;
  /**
   * In a transaction or a block, nobody asks again for what is left. So it is checked as a whole
   * before its first change, and then each operation on elements does everything or nothing.
   *
   * The check sees the elements of that moment. Those that a step adds, moves or gives another name
   * may cost as much again; beyond that, operations on elements are refused.
   */
  isWhole = false;
  /** Of the current command. */
  limits: CommandLimits = FIXED_LIMITS;

  /** Begins a command. */
  begin(limits: CommandLimits): void {
    this.limits = limits;
    this.answerBytes = limits.answerBytesMax;
    this.writtenBytes = limits.writtenBytesMax;
    this.elements = limits.elementsMax;
    this.compared = limits.comparedMax;
    this.isWhole = false;
  }

  /** Any further operation would exceed the limits of one command. */
  get isExhausted(): boolean {
    return this.answerBytes <= 0 || this.writtenBytes <= 0 || this.elements <= 0;
  }

  /** Whether a block did so much that it can change no more elements. */
  get isOverdrawn(): boolean {
    const isSpent = this.elements <= -this.limits.elementsMax || !this.canTell;
    const isLong = this.writtenBytes <= -this.limits.writtenBytesMax;
    return this.isWhole && (isSpent || isLong || this.compared <= -this.limits.comparedMax);
  }

  /**
   * Whether an element can be removed and shown. A block may answer half as much again: with the
   * last element, that still fits into a message between nodes (FRAME_BYTES_MAX).
   */
  get canTell(): boolean {
    return this.answerBytes > (this.isWhole ? -this.limits.answerBytesMax / 2 : 0);
  }

  /** How many elements an operation may remove. */
  get removable(): number {
    return Math.max(1, this.elements + (this.isWhole ? this.limits.elementsMax : 0));
  }

  /** How many items of a list an operation may compare with a value. */
  get comparable(): number {
    return Math.max(1, this.compared + (this.isWhole ? this.limits.comparedMax : 0));
  }

  get spentBytes(): number {
    const { answerBytesMax, writtenBytesMax } = this.limits;
    return answerBytesMax - this.answerBytes + (writtenBytesMax - this.writtenBytes);
  }

  /** What was used since the beginning. */
  get spent(): Spent {
    return {
      answerBytes: this.limits.answerBytesMax - this.answerBytes,
      writtenBytes: this.limits.writtenBytesMax - this.writtenBytes,
      elements: this.limits.elementsMax - this.elements,
      compared: this.limits.comparedMax - this.compared,
    };
  }
}
