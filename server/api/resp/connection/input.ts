/**
 * The input of a connection that is not executed yet: how much of it is read from the socket, and
 * its count in the account of memory. While a command runs, further input stays in the client.
 *
 * But the end of a connection is only noticed behind all of its input, and a client that has gone
 * must take no element. So a connection is read on while its command waits for elements. Where the
 * input has no more room, that wait ends as if its time were up. A connection is also read on
 * while its client may be leaving for another node (departure.ts).
 */
import { RESP_LIMITS } from "../limits.ts";
import { CommandParser, type ParserLimits } from "../wire/parser.ts";
import type { Port } from "./output.ts";
import type { RequestMemory } from "./request-memory.ts";

/** Small commands are spared counting their input each time. */
const UNCOUNTED_BYTES_MAX = 1024;

export class Input {
  readonly parser: CommandParser;
  /** Set while a command waits for elements. */
  endWait: (() => void) | undefined;
  readonly #port: Pick<Port, "pause" | "resume">;
  readonly #memory: RequestMemory;
  /** The input since the connection last held none. Infinite while it holds some. */
  #uncountedBytes = 0;
  #isPaused = false;

  constructor(port: Port, memory: RequestMemory, limits: () => ParserLimits) {
    this.#port = port;
    this.#memory = memory;
    this.parser = new CommandParser(limits);
  }

  get isMuch(): boolean {
    return this.parser.pendingBytes > RESP_LIMITS.waitingBytesMax;
  }

  /** Whether there is nothing to count or to pace, as with most small commands. */
  get isLittle(): boolean {
    return this.#uncountedBytes <= UNCOUNTED_BYTES_MAX && !this.#isPaused;
  }

  push(chunk: Buffer): void {
    this.parser.push(chunk);
    this.#uncountedBytes += chunk.length;
  }

  /** Drops a large unfinished command. A small one stays, since it may be a MULTI. */
  dropUnfinished(isWaiting: boolean): void {
    const { unfinishedBytes, pendingBytes } = this.parser;
    if (unfinishedBytes - (isWaiting ? pendingBytes : 0) > UNCOUNTED_BYTES_MAX) this.parser.drop();
  }

  /** `heldBytes` are those of the transaction. If `isWaiting`, the input is for later commands. */
  count(heldBytes: number, isWaiting: boolean): void {
    if (this.#uncountedBytes <= UNCOUNTED_BYTES_MAX) return;
    const { pendingBytes, unfinishedBytes } = this.parser;
    const bytes = heldBytes + Math.max(unfinishedBytes, pendingBytes);
    this.#uncountedBytes = bytes === 0 ? 0 : Number.POSITIVE_INFINITY;
    const inputBytes = isWaiting || unfinishedBytes === 0 ? pendingBytes : 0;
    this.#memory.arrived(bytes - inputBytes, inputBytes);
  }

  /** Must be the last step of its caller, since the end of a wait starts the next command. */
  pace(hasEnough: boolean, mayLeave: boolean): void {
    const { endWait } = this;
    const looksForEnd = mayLeave || endWait !== undefined;
    const isFull = hasEnough && !(looksForEnd && this.#memory.hasRoomForInput);
    if (isFull !== this.#isPaused) {
      this.#isPaused = isFull;
      if (isFull) this.#port.pause();
      else this.#port.resume();
    }
    if (!isFull || endWait === undefined) return;
    this.endWait = undefined;
    endWait();
  }
}
