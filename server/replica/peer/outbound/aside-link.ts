/**
 * The connection for asides to one member. It is separate from the channels of Raft, so that no
 * vote, heartbeat or entry ever waits behind an aside.
 *
 * - Its outbox is limited. What does not fit is dropped, so a slow member delays nobody.
 * - There is no fallback to POSTs: where a proxy refuses upgrades, asides do not arrive.
 */

import type { Clock, Member, Random, Timer } from "../../../../raft/index.ts";
import { ByteWriter } from "../../../../storage/index.ts";
import { COMMAND_BYTES_MAX, LONG_FRAME_BYTES_MAX } from "../../../platform/limits.ts";
import { beginFrame, endFrame, FRAME_KINDS } from "../encoding/frame.ts";
import { CARRIER_PREFIX_BYTES } from "./carrier.ts";
import { Dial, type DialOutcome } from "./dial.ts";
import type { PeerCaller } from "./member-calls.ts";
import { StreamCarrier } from "./stream-carrier.ts";

const RETRY_MS_MIN = 20;
const RETRY_MS_MAX = 1_000;
/** The wait after a refusal, whose cause an operator must remove. */
const REFUSED_MS = 5_000;
const OUTBOX_BYTES = 16 * 1024;

export interface AsideContext {
  readonly caller: PeerCaller;
  readonly clock: Clock;
  readonly random: Random;
  /** The number of bytes that may wait for a member. */
  readonly outboxBytesMax: number;
}

export interface AsideLinkEvents {
  /** Called when the outbox is no longer empty, so that `flush` is due. */
  filled(link: AsideLink): void;
  /** Called for each new connection, and after each attempt without one. */
  changed(link: AsideLink): void;
}

export class AsideLink {
  readonly #context: AsideContext;
  readonly #events: AsideLinkEvents;
  readonly #outbox = new ByteWriter(CARRIER_PREFIX_BYTES, OUTBOX_BYTES);
  #member: Member;
  /** One large message may wait in addition to the limit. This is at most its size. */
  #largestBytes = 0;
  #carrier: StreamCarrier | undefined;
  #dial: Dial | undefined;
  #retry: Timer | undefined;
  #failures = 0;

  constructor(context: AsideContext, member: Member, events: AsideLinkEvents) {
    this.#context = context;
    this.#events = events;
    this.#member = member;
    this.#open();
  }

  get member(): Member {
    return this.#member;
  }

  get isOpen(): boolean {
    return this.#carrier !== undefined;
  }

  /** Takes effect with the next connection. */
  setMember(member: Member): void {
    this.#member = member;
  }

  /** Returns false if the aside was dropped. */
  send(body: Uint8Array): boolean {
    const carrier = this.#carrier;
    if (carrier === undefined) return false;
    const waitingBytes = this.#outbox.length + carrier.queuedBytes;
    const ownBytes = body.length > COMMAND_BYTES_MAX ? body.length : 0;
    const largestBytes = Math.max(Math.min(this.#largestBytes, waitingBytes), ownBytes);
    if (waitingBytes + body.length > this.#context.outboxBytesMax + largestBytes) return false;
    this.#largestBytes = largestBytes;
    if (this.#outbox.isEmpty) this.#events.filled(this);
    const start = beginFrame(this.#outbox, FRAME_KINDS.aside);
    this.#outbox.raw(body);
    return endFrame(this.#outbox, start, LONG_FRAME_BYTES_MAX);
  }

  flush(): void {
    if (this.#carrier === undefined || this.#outbox.isEmpty) return;
    if (this.#carrier.send(this.#outbox.take())) this.#outbox.reuse();
    else this.#outbox.renew();
  }

  tick(): void {
    this.#carrier?.tick();
  }

  /** The member has connected to this node, so it can probably be called, too. */
  wake(): void {
    if (this.#retry !== undefined) this.#open();
  }

  /** Opens a new connection, because the member must not miss what was dropped. */
  renew(): void {
    if (this.#carrier === undefined) return;
    this.#carrier.close();
    this.#onLost();
  }

  close(): void {
    this.#retry?.cancel();
    this.#dial?.cancel();
    this.#carrier?.close();
    this.#carrier = undefined;
  }

  #open(): void {
    this.#retry?.cancel();
    this.#retry = undefined;
    const { caller, clock } = this.#context;
    const target = { caller, clock, member: this.#member, channel: "asides" } as const;
    this.#dial = new Dial(target, (outcome) => this.#onDialled(outcome));
  }

  #onDialled(outcome: DialOutcome): void {
    this.#dial = undefined;
    if (outcome.kind === "upgraded") {
      this.#carrier = new StreamCarrier(outcome.stream, outcome.keys, {
        alive: () => {
          this.#failures = 0;
        },
        lost: () => this.#onLost(),
      });
      this.#events.changed(this);
      return;
    }
    this.#retryAfter(outcome.kind === "refused" ? REFUSED_MS : this.#grownMs);
    this.#events.changed(this);
  }

  #onLost(): void {
    this.#carrier = undefined;
    this.#outbox.reuse();
    this.#retryAfter(this.#grownMs);
    this.#events.changed(this);
  }

  get #grownMs(): number {
    return Math.min(RETRY_MS_MAX, RETRY_MS_MIN * 2 ** Math.min(this.#failures, 10));
  }

  #retryAfter(delayMs: number): void {
    const { clock, random } = this.#context;
    this.#failures += 1;
    const jitteredMs = delayMs / 2 + random.below(delayMs / 2 + 1);
    this.#retry = clock.after(jitteredMs, () => this.#open());
  }
}
