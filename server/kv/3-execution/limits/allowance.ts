/** What the operations of one command may still do together (limits.ts). */
import { type CommandLimits, FIXED_LIMITS } from "./limits.ts";

/** The overhead of one element in an answer, in bytes. */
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
   * True in a transaction or a block, whose operations no client repeats to get the rest. Such a
   * command is checked as a whole before its first change, and then each operation on elements does
   * everything or nothing.
   *
   * The check sees only the elements that exist at that moment. Elements that a step adds, moves or
   * renames may overdraw each limit by as much again. Beyond that, operations on elements are
   * refused.
   */
  isWhole = false;
  /** Whether a failed condition returns the record, although the operation does not ask for it. */
  showsUnasked = true;
  /** The limits of the current command. */
  limits: CommandLimits = FIXED_LIMITS;

  /** Resets the allowance for a new command. */
  begin(limits: CommandLimits): void {
    this.limits = limits;
    this.answerBytes = limits.answerBytesMax;
    this.writtenBytes = limits.writtenBytesMax;
    this.elements = limits.elementsMax;
    this.compared = limits.comparedMax;
    this.isWhole = false;
    this.showsUnasked = true;
  }

  /** Any further operation would exceed the limits of one command. */
  get isExhausted(): boolean {
    return this.answerBytes <= 0 || this.writtenBytes <= 0 || this.elements <= 0;
  }

  /** Whether a block has exceeded its limits so far that it may change no more elements. */
  get isOverdrawn(): boolean {
    const isSpent = this.elements <= -this.limits.elementsMax || !this.canTell;
    const isLong = this.writtenBytes <= -this.limits.writtenBytesMax;
    return this.isWhole && (isSpent || isLong || this.compared <= -this.limits.comparedMax);
  }

  /**
   * Whether the answer has room for another removed element. A block may exceed the limit by half:
   * with the last element, that still fits into a message between nodes (FRAME_BYTES_MAX).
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

  /** What the current command has used so far. */
  get spent(): Spent {
    return {
      answerBytes: this.limits.answerBytesMax - this.answerBytes,
      writtenBytes: this.limits.writtenBytesMax - this.writtenBytes,
      elements: this.limits.elementsMax - this.elements,
      compared: this.limits.comparedMax - this.compared,
    };
  }
}
