/** What the requests of one connection hold in the node's account of memory. */
import type { Holding, MemoryAccount } from "../../../platform/memory-account.ts";

/** A command or transaction up to this size uses the reserve, so it is never refused. */
const SMALL_BYTES = 256 * 1024;
/** A command that executes is also encoded for the log. */
const EXECUTING_COPIES = 2;
/** The part of the reserve that the input behind waiting commands may fill. */
const BLOCKED_SHARE = 1 / 2;

export interface Shedding {
  /** Drops the unfinished command, the open transaction and the watched keys. */
  readonly refuse: () => void;
  readonly cutOff: () => void;
}

export class RequestMemory {
  readonly account: MemoryAccount;
  /** The large commands that were parsed and not answered. */
  readonly #executing: Holding;
  /** The unfinished command, the open transaction and the watched keys. */
  readonly #arriving: Holding;
  /** The input that waits behind other commands. */
  readonly #input: Holding;
  /** The small commands that were parsed and not answered. */
  #smallBytes = 0;
  #isClosed = false;
  readonly #shedding: Shedding;

  constructor(account: MemoryAccount, shedding: Shedding) {
    this.account = account;
    this.#shedding = shedding;
    this.#executing = account.open("redis-commands");
    this.#arriving = this.open("redis-commands").waitsForClient(() => this.#refuse());
    this.#input = account.open("redis-pipelines").waitsForClient(() => this.#cutOff());
  }

  /** Whether the connection holds so little that it may wait for memory. */
  get mayWait(): boolean {
    return this.#executing.bytes + this.#arriving.bytes <= SMALL_BYTES;
  }

  /** Whether more may be read in order to notice the end of the connection. */
  get hasRoomForInput(): boolean {
    const { account } = this;
    return account.bytesOf("redis-pipelines") < BLOCKED_SHARE * account.limits.reserveBytes;
  }

  /** Returns an empty holding that counts as this client's. */
  open(use: "redis-commands" | "redis-replies"): Holding {
    return this.#executing.sibling(use);
  }

  /** Whether a command with this much memory may execute. */
  hasRoomFor(bytes: number): boolean {
    return bytes <= SMALL_BYTES || this.#executing.hasRoomFor(EXECUTING_COPIES * bytes);
  }

  hasRoomForReply(bytes: number): boolean {
    return this.account.hasRoom("redis-replies", bytes, this.#executing.client);
  }

  /** Counts one command. `bytes` is negative once it is answered. */
  hold(bytes: number): void {
    if (bytes > SMALL_BYTES || bytes < -SMALL_BYTES) this.#executing.add(EXECUTING_COPIES * bytes);
    else if (!this.#isClosed) {
      this.#smallBytes += bytes;
      this.account.count("redis-pipelines", bytes);
    }
  }

  /** Counts what has arrived and is not executing. Refuses a large request that does not fit. */
  arrived(requestBytes: number, inputBytes: number): void {
    const arriving = this.#arriving;
    if (requestBytes > arriving.bytes) arriving.progressed(requestBytes - arriving.bytes);
    const isAsking = requestBytes > SMALL_BYTES && requestBytes > arriving.bytes;
    if (isAsking && !arriving.hasRoomFor(requestBytes - arriving.bytes)) this.#refuse();
    else arriving.resize(requestBytes);
    this.#input.resize(inputBytes);
  }

  /** A blocking command may wait for ever, so meanwhile the connection can be shed. */
  setBlocked(isBlocked: boolean): void {
    if (isBlocked) this.#executing.waitsForClient(() => this.#cutOff());
    else this.#executing.waitsForNode();
  }

  /** A closed connection counts nothing, although its last run may still end. */
  close(): void {
    this.account.count("redis-pipelines", -this.#smallBytes);
    this.#smallBytes = 0;
    this.#isClosed = true;
    for (const holding of [this.#executing, this.#arriving, this.#input]) holding.close();
  }

  #refuse(): void {
    this.#arriving.resize(0);
    this.#shedding.refuse();
  }

  #cutOff(): void {
    this.close();
    this.#shedding.cutOff();
  }
}
