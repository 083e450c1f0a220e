/**
 * Collects the commands that a leader accepts during one turn, until they are proposed as one
 * entry. The batch belongs to the term in which it was begun, and is never proposed in another one.
 */
import type { Term } from "../../../raft/index.ts";
import type { Waiter } from "./waiter.ts";

/** A larger command gets its own entry. */
const BYTES_MAX = 64 * 1024;
const COMMANDS_MAX = 1_024;

export interface Taken<Result> {
  readonly term: Term;
  readonly commands: readonly Uint8Array[];
  /** The callers that wait for the command at the same position. */
  readonly waiters: readonly Waiter<Result>[];
}

export class CommandBatch<Result> {
  #term: Term = 0;
  #commands: Uint8Array[] = [];
  #waiters: Waiter<Result>[] = [];
  #bytes = 0;

  get size(): number {
    return this.#commands.length;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get term(): Term {
    return this.#term;
  }

  /** An empty batch has room for any command. */
  hasRoomFor(command: Uint8Array): boolean {
    const { size } = this;
    return size === 0 || (size < COMMANDS_MAX && this.#bytes + command.length <= BYTES_MAX);
  }

  add(command: Uint8Array, waiter: Waiter<Result>, term: Term): void {
    this.#term = term;
    this.#commands.push(command);
    this.#waiters.push(waiter);
    this.#bytes += command.length;
  }

  take(): Taken<Result> {
    const taken = { term: this.#term, commands: this.#commands, waiters: this.#waiters };
    this.#commands = [];
    this.#waiters = [];
    this.#bytes = 0;
    return taken;
  }
}
