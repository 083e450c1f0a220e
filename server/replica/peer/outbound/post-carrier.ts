/**
 * Sends the same frames in the bodies of POSTs, where upgrades are refused. Only one POST is in
 * progress at a time, which keeps the order. A failed POST is not repeated, because its messages
 * may have arrived.
 */
import type { Member } from "../../../../raft/index.ts";
import { BODY_TAG_BYTES } from "../security/seal.ts";
import type { PeerInfo } from "../transport.ts";
import type { OutgoingBody } from "../wire.ts";
import { CARRIER_PREFIX_BYTES, type Carrier } from "./carrier.ts";
import { HANDSHAKE_MS_MAX } from "./dial.ts";
import type { CallOutcome, Conversation, MemberCall, PeerCaller } from "./member-calls.ts";

export const MESSAGES_PATH = "/raft/messages";
/** The number of seconds that one POST may take. The first one must also connect. */
const TICKS_MAX = 4;
const FIRST_TICKS_MAX = HANDSHAKE_MS_MAX / 1_000;

export interface PostCarrierEvents {
  /** Called when the POST has arrived, so that the next one can be sent. */
  ready(info: PeerInfo): void;
  lost(reason: string): void;
}

export class PostCarrier implements Carrier {
  /** Each POST has an answer, so there are no keep-alives. */
  readonly isAwaiting = false;
  readonly isSilent = false;
  readonly #conversation: Conversation | undefined;
  readonly #events: PostCarrierEvents;
  #isReady = true;
  #inFlightBytes = 0;
  #inFlightTicks = 0;
  #ticksMax = FIRST_TICKS_MAX;
  #isClosed = false;

  constructor(caller: PeerCaller, member: Member, events: PostCarrierEvents) {
    this.#conversation = caller.open(member);
    this.#events = events;
  }

  get isReady(): boolean {
    return this.#isReady;
  }

  get isSettled(): boolean {
    return this.#isReady;
  }

  get queuedBytes(): number {
    return this.#inFlightBytes;
  }

  send(bytes: Buffer): boolean {
    this.sendParts([bytes.subarray(CARRIER_PREFIX_BYTES)]);
    return false;
  }

  sendParts(parts: readonly Uint8Array[]): void {
    this.#isReady = false;
    this.#inFlightBytes = parts.reduce((sum, { length }) => sum + length, 0);
    this.#inFlightTicks = 0;
    const call: MemberCall = {
      method: "POST",
      path: MESSAGES_PATH,
      headers: {
        "content-length": String(this.#inFlightBytes + BODY_TAG_BYTES),
        "content-type": "application/octet-stream",
      },
    };
    const opened = (body: OutgoingBody): void => {
      for (const part of parts) body.write(part);
      body.end();
    };
    this.#conversation?.call(call, opened, (outcome) => this.#onOutcome(outcome));
  }

  ask(): void {}

  tick(): void {
    if (this.#isReady) return;
    this.#inFlightTicks += 1;
    if (this.#inFlightTicks > this.#ticksMax) this.#lose("a POST stays unanswered");
  }

  close(): void {
    this.#isClosed = true;
    this.#conversation?.close();
  }

  #onOutcome(outcome: CallOutcome): void {
    switch (outcome.kind) {
      case "answered":
        this.#isReady = true;
        this.#inFlightBytes = 0;
        this.#ticksMax = TICKS_MAX;
        this.#events.ready(outcome.info);
        return;
      case "upgraded":
        outcome.stream.close();
        this.#lose("an upgrade nobody asked for");
        return;
      case "refused":
      case "failed":
        this.#lose(outcome.reason);
    }
  }

  #lose(reason: string): void {
    if (this.#isClosed) return;
    this.close();
    this.#events.lost(reason);
  }
}
