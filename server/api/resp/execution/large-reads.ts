/**
 * Executes reads that may not end within their turn. Such a read holds its state and goes on in
 * slices. Its reply is collected outside the heap and sent when it is complete, so the state is
 * not held for a slow client, and a read that fails has sent nothing.
 *
 * While the replies of all clients fill the memory, only the oldest read goes on.
 */
import type { Clock } from "../../../../raft/index.ts";
import type { PausableReader, Steps } from "../../../kv/index.ts";
import type { Step } from "../../../platform/sliced-work.ts";
import type { AllOutput } from "../connection/output.ts";
import type { RespLimits } from "../limits.ts";
import { PIECE_BYTES, type Reply } from "../wire/reply.ts";

export interface LargeReadParts {
  readonly clock: Pick<Clock, "after" | "now">;
  readonly workClock: Pick<Clock, "now">;
  readonly work: (step: Step) => void;
  readonly allOutput: AllOutput;
  readonly limits: RespLimits;
}

export interface Read {
  readonly reader: PausableReader;
  readonly steps: Steps;
  /** The steps write to this buffer, which may already have earlier replies. */
  readonly reply: Reply;
  readonly hasGone: () => boolean;
}

interface Paused extends Read {
  readonly pieces: Buffer[];
  readonly deadlineMs: number;
  readonly end: (error: string | undefined) => void;
  replyBytes: number;
  keptBytes: number;
}

const MIB = 1024 * 1024;
const FIRST_SLICE_BYTES = MIB;
const LATER_SLICE_MS = 1;
const WAIT_MS = 10;
const IN_PARTS = "read it in parts, with a range, COUNT or a SCAN command";

export const NO_ROOM = "TRYAGAIN the replies of other clients fill the memory of this node";

export class LargeReads {
  readonly #parts: LargeReadParts;
  /** The oldest first. */
  readonly #paused = new Set<Paused>();
  /** The memory of the paused reads. */
  #bytes = 0;

  constructor(parts: LargeReadParts) {
    this.#parts = parts;
  }

  /**
   * Must be called within a granted read. Returns true if the read has ended before `untilMs`.
   * Otherwise `done` is called, now or later. After an error, the reply is as it was before.
   */
  begin(read: Read, untilMs: number, done: (error: string | undefined) => void): boolean {
    const { reader, reply } = read;
    const earlierLength = reply.length;
    const keptBytes = this.#advance(
      read,
      0,
      untilMs,
      earlierLength + FIRST_SLICE_BYTES,
      FIRST_SLICE_BYTES,
    );
    if (keptBytes === undefined) return true;
    if (this.isFull && reply.length - earlierLength + keptBytes > PIECE_BYTES) {
      reply.addPieces([Buffer.concat(reply.takeAllPieces(), earlierLength)]);
      done(NO_ROOM);
      return false;
    }
    reader.hold();
    const replyBytes = reply.length - earlierLength;
    const pieces = [...reply.takeAllPieces()];
    const end = (error: string | undefined): void => {
      reader.release();
      this.#paused.delete(paused);
      this.#bytes -= paused.replyBytes + paused.keptBytes;
      reply.addPieces(error === undefined ? pieces : [Buffer.concat(pieces, earlierLength)]);
      done(error);
    };
    const deadlineMs = this.#parts.clock.now() + this.#parts.limits.heldMsMax;
    const paused: Paused = { ...read, pieces, deadlineMs, end, replyBytes, keptBytes };
    this.#paused.add(paused);
    this.#bytes += replyBytes + keptBytes;
    this.#resume(paused);
    return false;
  }

  /** Whether the memory has no room even for the beginning of another large reply. */
  get isFull(): boolean {
    if (this.#waitingBytes >= this.#parts.limits.waitingReadBytesMax) return true;
    return (
      this.#parts.allOutput.bytes + this.#waitingBytes >= 2 * this.#parts.limits.allReplyBytesMax
    );
  }

  /** The oldest read has limits of its own. */
  get #waitingBytes(): number {
    const [oldest] = this.#paused;
    return oldest === undefined ? 0 : this.#bytes - oldest.replyBytes - oldest.keptBytes;
  }

  /** Returns the size of what the read keeps; undefined at its end. */
  #advance(
    { steps, reply }: Read,
    keptBytes: number,
    untilMs: number,
    lengthMax: number,
    keptMax = Number.POSITIVE_INFINITY,
  ): number | undefined {
    let kept = keptBytes;
    for (let left = this.#parts.limits.sliceStepsMax; left > 0; left -= 1) {
      const step = steps.next();
      if (step.done === true) return undefined;
      kept = Math.max(0, kept + step.value);
      const isLarge = reply.length > lengthMax || kept > keptMax;
      if (isLarge || this.#parts.workClock.now() > untilMs) break;
    }
    return kept;
  }

  #resume(read: Paused): void {
    const { clock, work } = this.#parts;
    work(() => {
      const error = this.#errorOf(read);
      if (error !== undefined) read.end(error);
      else if (this.#hasRoom(read)) return this.#slice(read);
      else clock.after(WAIT_MS, () => this.#resume(read));
      return true;
    });
  }

  /** Returns true at the end of the read. */
  #slice(read: Paused): boolean {
    const untilMs = this.#parts.workClock.now() + LATER_SLICE_MS;
    const kept = this.#advance(read, read.keptBytes, untilMs, PIECE_BYTES);
    const { length } = read.reply;
    read.pieces.push(...read.reply.takeAllPieces());
    this.#bytes += length + (kept ?? 0) - read.keptBytes;
    read.replyBytes += length;
    read.keptBytes = kept ?? 0;
    if (kept === undefined) read.end(undefined);
    return kept === undefined;
  }

  #hasRoom(read: Paused): boolean {
    const [oldest] = this.#paused;
    // The other reads share half of the memory, since the oldest one may still grow.
    const used = this.#parts.allOutput.bytes + (read === oldest ? 0 : 2 * this.#bytes);
    return (
      used < Math.min(this.#parts.limits.allReplyBytesMax, this.#parts.limits.waitingReadBytesMax)
    );
  }

  #errorOf({ reader, replyBytes, keptBytes, deadlineMs, hasGone }: Paused): string | undefined {
    const { replyBytesMax, keptBytesMax, heldMsMax } = this.#parts.limits;
    if (replyBytes > replyBytesMax) {
      return `ERR the reply has more than ${replyBytesMax / MIB} MiB; ${IN_PARTS}`;
    }
    if (keptBytes > keptBytesMax) {
      return `ERR the command needs more than ${keptBytesMax / MIB} MiB of memory; ${IN_PARTS}`;
    }
    if (hasGone()) return "ERR the connection is closed";
    if (reader.isLost) return `ERR too much was written during the read; try again, or ${IN_PARTS}`;
    return this.#parts.clock.now() > deadlineMs
      ? `ERR the read did not end within ${heldMsMax / 1_000} s; try again, or ${IN_PARTS}`
      : undefined;
  }
}
