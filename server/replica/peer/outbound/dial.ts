/** One attempt to open a stream to a member. It ends exactly once. */
import type { Clock, Member } from "../../../../raft/index.ts";
import { type ChannelName, UPGRADE_PROTOCOL } from "../security/handshake.ts";
import type { CallOutcome, MemberCall, PeerCaller } from "./member-calls.ts";

export const STREAM_PATH = "/raft/stream";
const CHANNEL_PATHS: Readonly<Record<ChannelName, string>> = {
  control: `${STREAM_PATH}?channel=control`,
  entries: `${STREAM_PATH}?channel=entries`,
  asides: `${STREAM_PATH}?channel=asides`,
};
const CHANNELS: readonly ChannelName[] = ["control", "entries", "asides"];
const HANDSHAKE_TIMEOUT_MS = 2_000;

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
  readonly #startedAtMs: number;
  readonly #clock: Clock;
  readonly #giveUp: () => void;
  #hasAnswer = false;

  constructor(
    { caller, clock, member, channel }: DialTarget,
    done: (outcome: DialOutcome) => void,
  ) {
    const conversation = caller.open(member);
    const timeout = clock.after(conversation === undefined ? 0 : HANDSHAKE_TIMEOUT_MS, () => {
      conversation?.close();
      const reason = conversation === undefined ? "not an address" : "the handshake took too long";
      done({ kind: "failed", reason });
    });
    this.#clock = clock;
    this.#startedAtMs = clock.now();
    this.#giveUp = () => {
      timeout.cancel();
      conversation?.close();
    };
    const call: MemberCall = {
      method: "GET",
      path: CHANNEL_PATHS[channel],
      headers: { connection: "Upgrade", upgrade: UPGRADE_PROTOCOL },
    };
    const opened = (): void => {
      this.#hasAnswer = true;
    };
    conversation?.call(call, opened, (outcome) => {
      this.#giveUp();
      done(outcome.kind === "answered" ? NOT_UPGRADED : outcome);
    });
  }

  /** How long the member has not answered; 0 after its first answer. */
  get silentMs(): number {
    return this.#hasAnswer ? 0 : this.#clock.now() - this.#startedAtMs;
  }

  /** Cancels the attempt without reporting anything. */
  cancel(): void {
    this.#giveUp();
  }
}

const NOT_UPGRADED: DialOutcome = {
  kind: "refused",
  reason: "the connection was not upgraded",
  code: undefined,
};
