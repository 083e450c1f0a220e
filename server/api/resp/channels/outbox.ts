/**
 * The messages of a script. They are sent when the log has done what the script did, so nobody
 * hears of a change that never happened. The script gets the number of their receivers at once.
 *
 * They travel with the reply, and the client's node sends them. So they keep their order with the
 * other messages of the connection, and outlive the leader.
 */
import type { ByteString } from "../../../kv/index.ts";
import type { Channels } from "./channels.ts";

/** The channels as commands see them. */
export type PublishChannels = Pick<Channels, "publish" | "all" | "count">;

interface Message {
  readonly to: "channel" | "shard";
  readonly channel: ByteString;
  readonly text: ByteString;
}

type Heading = readonly [to: Message["to"], channelLength: number, textLength: number];

const MESSAGE_BYTES = 128;
/** Begins a reply that has messages before it. No reply begins so. */
const MESSAGES = "M";

/** Sends the messages before a reply, and returns the reply. */
export function sendMessagesIn(answer: ByteString, channels: Channels): ByteString {
  if (!answer.startsWith(MESSAGES)) return answer;
  let at = answer.indexOf("\n") + 1;
  const headings: readonly Heading[] = JSON.parse(answer.slice(MESSAGES.length, at));
  const take = (length: number): ByteString => {
    at += length;
    return answer.slice(at - length, at);
  };
  const outbox = new Outbox(channels);
  for (const [to, channel, text] of headings) outbox.publish(to, take(channel), take(text));
  outbox.send();
  return answer.slice(at);
}

export class Outbox implements PublishChannels {
  readonly #channels: Channels;
  #messages: Message[] = [];
  /** About how much memory the messages use. */
  bytes = 0;

  constructor(channels: Channels) {
    this.#channels = channels;
  }

  /** Also counts those that were handed over. */
  get hasMessages(): boolean {
    return this.bytes > 0;
  }

  get hasUnsent(): boolean {
    return this.#messages.length > 0;
  }

  /** Returns the messages as the beginning of a reply, whose receiver must send them. */
  handOver(): ByteString {
    const messages = this.#messages;
    if (messages.length === 0) return "";
    this.#messages = [];
    const headings = messages.map(
      ({ to, channel, text }): Heading => [to, channel.length, text.length],
    );
    const texts = messages.map(({ channel, text }) => channel + text);
    return `${MESSAGES}${JSON.stringify(headings)}\n${texts.join("")}`;
  }

  publish(to: Message["to"], channel: ByteString, text: ByteString): number {
    this.#messages.push({ to, channel, text });
    this.bytes += MESSAGE_BYTES + channel.length + text.length;
    return this.#channels.receivers(to, channel);
  }

  all(kind: Parameters<Channels["all"]>[0]): ReturnType<Channels["all"]> {
    return this.#channels.all(kind);
  }

  count(...of: Parameters<Channels["count"]>): number {
    return this.#channels.count(...of);
  }

  /** Forgets the messages: what came before them was undone. */
  clear(): void {
    this.#messages = [];
    this.bytes = 0;
  }

  send(): void {
    if (!this.hasUnsent) return;
    const messages = this.#messages;
    this.#channels.others.start.defer(() => {
      for (const { to, channel, text } of messages) this.#channels.publish(to, channel, text);
    });
    this.clear();
  }
}
