/**
 * A message for the clients that subscribe to one channel or pattern. Its bytes are made once for
 * each version of the protocol, however many clients get them.
 */
import type { ByteString } from "../../../kv/index.ts";
import { Reply } from "../wire/reply.ts";
import type { NameKind } from "./names.ts";

export interface Subscriber {
  tell(push: Push): void;
  /** Whether the present rights cover this key, or this name of a channel. */
  mayRead(name: ByteString): boolean;
}

const WORDS: Readonly<Record<NameKind, string>> = {
  channel: "message",
  pattern: "pmessage",
  shard: "smessage",
};

export class Push {
  /** How the clients subscribed, and to which name: with `pattern` it is not the channel. */
  readonly kind: NameKind;
  readonly name: ByteString;
  readonly #channel: ByteString;
  readonly #text: ByteString;
  readonly #replies = new Map<Reply["protocol"], ByteString>();

  constructor(kind: NameKind, name: ByteString, channel: ByteString, text: ByteString) {
    this.kind = kind;
    this.name = name;
    this.#channel = channel;
    this.#text = text;
  }

  in(protocol: Reply["protocol"]): ByteString {
    const known = this.#replies.get(protocol);
    if (known !== undefined) return known;
    const reply = new Reply();
    reply.protocol = protocol;
    reply.push(this.kind === "pattern" ? 4 : 3);
    reply.bulk(WORDS[this.kind]);
    if (this.kind === "pattern") reply.bulk(this.name);
    reply.bulk(this.#channel);
    reply.bulk(this.#text);
    const text = reply.take();
    this.#replies.set(protocol, text);
    return text;
  }
}
