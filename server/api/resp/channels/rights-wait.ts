/**
 * Buffers the messages for this node's subscribers until the node has applied a change of rights
 * that another node has announced. Messages bypass the log, so they could otherwise overtake a
 * revocation.
 */
import type { Clock, Timer } from "../../../../raft/index.ts";
import { isOver } from "../../../replica/outcome.ts";
import { READ_OF_NO_KEYS } from "../../due/shown.ts";
import type { NodeGateway } from "../../gateway.ts";
import { RESP_LIMITS } from "../limits.ts";

/** A node that lags for this long may be partitioned, so its subscribers should fail over. */
const TIMEOUT_MS = 5_000;
const READ_AGAIN_MS = 100;

interface RightsWaitParts {
  readonly gateway: Pick<NodeGateway, "read" | "reader">;
  readonly clock: Pick<Clock, "after">;
  /** Is called after the held messages were dropped. */
  readonly missed: () => void;
}

export class RightsWait {
  readonly #parts: RightsWaitParts;
  #neededRevision = 0;
  #held: (() => void)[] = [];
  #heldBytes = 0;
  #timeout: Timer | undefined;
  #isReading = false;

  constructor(parts: RightsWaitParts) {
    this.#parts = parts;
  }

  /** The revision of the last change of rights on this node, or later; 0 if tokens are off. */
  get revision(): number {
    const { system } = this.#parts.gateway.reader;
    return system.needsTokens ? system.version : 0;
  }

  /** Whether a message must be given to `hold`. */
  get isWaiting(): boolean {
    return this.#held.length > 0 || this.#isBehind;
  }

  get #isBehind(): boolean {
    return this.#parts.gateway.reader.revision < this.#neededRevision;
  }

  need(revision: number): void {
    this.#neededRevision = Math.max(this.#neededRevision, revision);
  }

  hold(bytes: number, deliver: () => void): void {
    if (this.#heldBytes > RESP_LIMITS.toldBytesMax) {
      this.#drop();
      return;
    }
    this.#held.push(deliver);
    this.#heldBytes += bytes;
    this.#timeout ??= this.#parts.clock.after(TIMEOUT_MS, () => this.#drop());
    if (!this.#isReading) this.#catchUp();
  }

  /** The read makes the leader tell its commit index before the next heartbeat. */
  #catchUp(): void {
    const { gateway, clock } = this.#parts;
    this.#isReading = this.#held.length > 0 && this.#isBehind;
    if (!this.#isReading) {
      for (const deliver of this.#take()) deliver();
      return;
    }
    gateway.read(READ_OF_NO_KEYS, (outcome) => {
      if (isOver(outcome)) this.#drop();
      if (this.#held.length === 0 || !this.#isBehind) this.#catchUp();
      else clock.after(READ_AGAIN_MS, () => this.#catchUp());
    });
  }

  #drop(): void {
    if (this.#take().length > 0) this.#parts.missed();
  }

  #take(): readonly (() => void)[] {
    const held = this.#held;
    this.#held = [];
    this.#heldBytes = 0;
    this.#timeout?.cancel();
    this.#timeout = undefined;
    return held;
  }
}
