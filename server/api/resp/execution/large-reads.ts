/**
 * Executes reads that may not end within their turn. Such a read holds its state and goes on in
 * slices. Its reply is collected outside the heap and sent when it is complete, so the state is
 * not held for a slow client, and a read that fails has sent nothing.
 *
 * A read that finds no room in the account of memory drops its reply, and ends with `NO_ROOM`. Its
 * caller can repeat it in a turn, where it is not refused.
 */
import type { Clock } from "../../../../raft/index.ts";
import type { PausableReader, Steps } from "../../../kv/index.ts";
import type { Holding } from "../../../platform/memory-account.ts";
import type { Step } from "../../../platform/sliced-work.ts";
import type { RequestMemory } from "../connection/request-memory.ts";
import type { RespLimits } from "../limits.ts";
import { PIECE_BYTES, type Reply } from "../wire/reply.ts";

export interface LargeReadParts {
  readonly clock: Pick<Clock, "now">;
  readonly workClock: Pick<Clock, "now">;
  readonly work: (step: Step) => void;
  readonly limits: RespLimits;
}

export interface Read {
  readonly reader: PausableReader;
  readonly steps: Steps;
  /** The steps write to this buffer, which may already have earlier replies. */
  readonly reply: Reply;
  readonly hasGone: () => boolean;
  /** The steps have an effect or follow a write, so they are never refused for want of room. */
  readonly isCommitted?: boolean | undefined;
}

interface Paused extends Read {
  readonly pieces: Buffer[];
  readonly holding: Holding;
  readonly deadlineMs: number;
  readonly end: (error: string | undefined) => void;
  replyBytes: number;
  keptBytes: number;
}

const MIB = 1024 * 1024;
const FIRST_SLICE_BYTES = MIB;
const LATER_SLICE_MS = 1;
/** A shorter reply uses the reserve. */
export const SMALL_REPLY_BYTES = 64 * 1024;
const IN_PARTS = "read it in parts, with a range, COUNT or a SCAN command";

export const NO_ROOM = "TRYAGAIN the replies of other clients fill the memory of this node";

/** The reads of one connection. */
export class LargeReads {
  readonly #parts: LargeReadParts;
  readonly #memory: RequestMemory;
  #hasTurn = false;

  constructor(parts: LargeReadParts, memory: RequestMemory) {
    this.#parts = parts;
    this.#memory = memory;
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
    const replyBytes = reply.length - earlierLength;
    const bytes = replyBytes + (keptBytes ?? 0);
    if (bytes > SMALL_REPLY_BYTES && !this.#hasRoomFor(bytes, read.isCommitted)) {
      reply.truncate(earlierLength);
      done(NO_ROOM);
      return false;
    }
    if (keptBytes === undefined) return true;
    reader.hold();
    const holding = this.#memory.open("redis-replies");
    holding.add(bytes);
    const pieces = [...reply.takeAllPieces()];
    const end = (error: string | undefined): void => {
      reader.release();
      holding.close();
      reply.addPieces(pieces);
      if (error !== undefined) reply.truncate(earlierLength);
      done(error);
    };
    const deadlineMs = this.#parts.clock.now() + this.#parts.limits.heldMsMax;
    const paused: Paused = { ...read, pieces, holding, deadlineMs, end, replyBytes, keptBytes };
    this.#parts.work(() => this.#slice(paused));
    return false;
  }

  /** Drops a large reply behind `earlierLength` that does not fit, and returns whether it did. */
  dropIfNoRoom(reply: Reply, earlierLength: number): boolean {
    if (this.#hasRoomFor(reply.length - earlierLength)) return false;
    reply.truncate(earlierLength);
    return true;
  }

  /**
   * Repeats a read after `NO_ROOM`. The read must pass its last step to `end`, which ends the turn
   * once the reply is counted. A connection that holds a large command cannot wait, and is refused.
   */
  repeatInTurn(read: (end: (lastStep: () => void) => void) => void, refuse: () => void): void {
    const { turns } = this.#memory.account;
    const start = (): void => {
      this.#hasTurn = true;
      read((lastStep) => {
        this.#hasTurn = false;
        lastStep();
        turns.ended();
      });
    };
    if (this.#memory.mayWait) turns.take("redis-replies", start, refuse);
    else refuse();
  }

  #hasRoomFor(bytes: number, isCommitted = false): boolean {
    return isCommitted || this.#hasTurn || this.#memory.hasRoomForReply(bytes);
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

  /** Returns true at the end of the read. */
  #slice(read: Paused): boolean {
    const error = this.#errorOf(read);
    if (error !== undefined) {
      read.end(error);
      return true;
    }
    const untilMs = this.#parts.workClock.now() + LATER_SLICE_MS;
    const kept = this.#advance(read, read.keptBytes, untilMs, PIECE_BYTES);
    read.replyBytes += read.reply.length;
    read.keptBytes = kept ?? 0;
    read.pieces.push(...read.reply.takeAllPieces());
    const bytes = read.replyBytes + read.keptBytes;
    const moreBytes = bytes - read.holding.bytes;
    const isAsking = moreBytes > 0 && bytes > SMALL_REPLY_BYTES;
    if (kept === undefined) read.end(undefined);
    else if (isAsking && !this.#hasRoomFor(moreBytes, read.isCommitted)) read.end(NO_ROOM);
    else {
      read.holding.resize(bytes);
      return false;
    }
    return true;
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
    if (reader.isLost)
      return `UNAVAILABLE too much was written during the read; try again, or ${IN_PARTS}`;
    return this.#parts.clock.now() > deadlineMs
      ? `UNAVAILABLE the read did not end within ${heldMsMax / 1_000} s; try again, or ${IN_PARTS}`
      : undefined;
  }
}
