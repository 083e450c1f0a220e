/**
 * Opens a stream to a member, and ends exactly once.
 *
 * A silent member may be slow, and then only waiting helps. Or a packet was lost, and then only a
 * new connection helps, because the kernel repeats it ever more rarely. So the first attempt stays
 * until a ceiling, while a second one beside it is replaced again and again.
 *
 * Invariant: only the attempt that is answered first sends its proof, because the member keeps only
 * the newest stream of a channel.
 */
import type { Clock, Member, Timer } from "../../../../raft/index.ts";
import { type ChannelName, UPGRADE_PROTOCOL } from "../security/handshake.ts";
import type { CallOutcome, Conversation, MemberCall, PeerCaller } from "./member-calls.ts";

export const STREAM_PATH = "/raft/stream";
const CHANNEL_PATHS: Readonly<Record<ChannelName, string>> = {
  control: `${STREAM_PATH}?channel=control`,
  entries: `${STREAM_PATH}?channel=entries`,
  asides: `${STREAM_PATH}?channel=asides`,
};
const CHANNELS: readonly ChannelName[] = ["control", "entries", "asides"];
const ATTEMPT_MS = 2_000;
/** A first call takes five round trips: TCP, two for TLS, the challenge and the proof. */
export const HANDSHAKE_MS_MAX = 16_000;

export type DialOutcome = Exclude<CallOutcome, { readonly kind: "answered" }>;

export interface DialTarget {
  readonly caller: PeerCaller;
  readonly clock: Clock;
  readonly member: Member;
  readonly channel: ChannelName;
}

/** Returns undefined if the path is not that of a channel. */
export function channelOf(path: string | undefined): ChannelName | undefined {
  return CHANNELS.find((channel) => CHANNEL_PATHS[channel] === path);
}

export class Dial {
  readonly #target: DialTarget;
  readonly #done: (outcome: DialOutcome) => void;
  #first: Conversation | undefined;
  #second: Conversation | undefined;
  #attemptedAtMs = 0;
  #nextAttempt: Timer | undefined;
  #timeout: Timer;
  #hasAnswer = false;

  constructor(target: DialTarget, done: (outcome: DialOutcome) => void) {
    this.#target = target;
    this.#done = done;
    this.#first = this.#attempt();
    this.#timeout =
      this.#first === undefined
        ? this.#failAfter(0, "not an address")
        : this.#failAfter(HANDSHAKE_MS_MAX);
  }

  /** How long the member has not answered the newest attempt; 0 after its first answer. */
  get silentMs(): number {
    return this.#hasAnswer ? 0 : this.#target.clock.now() - this.#attemptedAtMs;
  }

  /** Replaces the second attempt, unless the member has answered. */
  attemptAgain(): void {
    if (this.#hasAnswer) return;
    this.#first?.reportSilence();
    this.#second?.close();
    this.#second = this.#attempt();
  }

  /** Ends without reporting anything. */
  cancel(): void {
    this.#keepOnly(undefined);
  }

  #attempt(): Conversation | undefined {
    const { caller, clock, member, channel } = this.#target;
    const conversation = caller.open(member);
    const startedAtMs = clock.now();
    this.#attemptedAtMs = startedAtMs;
    this.#nextAttempt?.cancel();
    this.#nextAttempt = clock.after(ATTEMPT_MS, () => this.attemptAgain());
    const call: MemberCall = {
      method: "GET",
      path: CHANNEL_PATHS[channel],
      headers: { connection: "Upgrade", upgrade: UPGRADE_PROTOCOL },
    };
    const answered = (): void => {
      this.#hasAnswer = true;
      this.#keepOnly(conversation);
      // The proof takes one round trip, and the steps so far have taken several.
      const proofMs = ATTEMPT_MS + clock.now() - startedAtMs;
      this.#timeout = this.#failAfter(
        Math.min(proofMs, startedAtMs + HANDSHAKE_MS_MAX - clock.now()),
      );
    };
    conversation?.call(call, answered, (outcome) => {
      // The second attempt may have gone to a wrong address.
      if (conversation === this.#second) return;
      this.#end(outcome.kind === "answered" ? NOT_UPGRADED : outcome);
    });
    return conversation;
  }

  #keepOnly(kept: Conversation | undefined): void {
    this.#timeout.cancel();
    this.#nextAttempt?.cancel();
    for (const attempt of [this.#first, this.#second]) if (attempt !== kept) attempt?.close();
    this.#first = kept;
    this.#second = undefined;
  }

  #failAfter(delayMs: number, reason = "the handshake took too long"): Timer {
    return this.#target.clock.after(delayMs, () => this.#end({ kind: "failed", reason }));
  }

  #end(outcome: DialOutcome): void {
    this.cancel();
    this.#done(outcome);
  }
}

const NOT_UPGRADED: DialOutcome = {
  kind: "refused",
  reason: "the connection was not upgraded",
  code: undefined,
};
