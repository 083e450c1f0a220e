/**
 * The messages of a script. They are sent when the log has done what the script did, so nobody
 * hears of a change that never happened. The script gets the number of their receivers at once.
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

const MESSAGE_BYTES = 128;

export class Outbox implements PublishChannels {
  readonly #channels: Channels;
  #messages: Message[] = [];
  /** About how much memory the messages use. */
  bytes = 0;

  constructor(channels: Channels) {
    this.#channels = channels;
  }

  get hasMessages(): boolean {
    return this.#messages.length > 0;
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
    if (!this.hasMessages) return;
    const messages = this.#messages;
    this.#channels.others.start.defer(() => {
      for (const { to, channel, text } of messages) this.#channels.publish(to, channel, text);
    });
    this.clear();
  }
}
