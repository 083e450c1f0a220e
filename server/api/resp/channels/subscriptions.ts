/**
 * The subscriptions of one connection: to channels of clients (channels/), and to the keyspace
 * events of this node (notifications.ts).
 */

import { LIMITS } from "../../../../clients/contract.ts";
import type { ByteString } from "../../../kv/index.ts";
import { TextSet } from "../../../platform/text-map.ts";
import { type Action, beyondLimit } from "../action.ts";
import type { Account } from "../connection/accounts.ts";
import { RESP_LIMITS } from "../limits.ts";
import { Reply } from "../wire/reply.ts";
import type { Channels } from "./channels.ts";
import { INVALIDATIONS, NAME_KINDS, type NameKind } from "./names.ts";
import { mayHaveEvents, type Notifications } from "./notifications.ts";
import type { Push, Subscriber } from "./push.ts";

export const LONG_CHANNEL = beyondLimit(
  `ERR the name of a channel has at most ${LIMITS.nameBytesMax} bytes`,
);
/** The channel of a key has the name of the key behind a prefix. */
const EVENT_CHANNEL_BYTES_MAX = "__keyspace@15__:".length + LIMITS.keyBytesMax;
const TOO_MANY = "UNAVAILABLE this node has the maximum number of subscriptions";

const PREFIXES: Readonly<Record<NameKind, string>> = { channel: "", pattern: "p", shard: "s" };

/** The channels of keyspace events, and the usual patterns for them. */
const ONLY_EVENTS = /^__key(?:space|event|\*)/u;

export type Subscribed = "messages" | "events";

/** Names whose subscription is not answered yet, although publishers count it. */
interface Prepared {
  readonly kind: NameKind;
  readonly names: readonly ByteString[];
  /** Clients expect no message before the answer, so these follow it. */
  held: Push[];
  heldBytes: number;
}

export interface SubscriptionSources {
  readonly channels: Channels;
  readonly notifications: Pick<Notifications, "choose" | "setting" | "subscribe" | "unsubscribe">;
}

export class Subscriptions implements Subscriber {
  readonly #account: Pick<Account, "mayRead">;
  readonly #sources: SubscriptionSources;
  readonly #send: (text: ByteString) => void;
  readonly #reply: Reply;
  readonly #isSilent: () => boolean;
  readonly #names: Readonly<Record<NameKind, TextSet>> = {
    channel: new TextSet(),
    pattern: new TextSet(),
    shard: new TextSet(),
  };
  #prepared: Prepared | undefined;
  #isClosed = false;

  /**
   * `reply` is that of the connection, because it knows the protocol version. `isSilent` says
   * whether CLIENT REPLY has switched replies off.
   */
  constructor(
    sources: SubscriptionSources,
    account: Pick<Account, "mayRead">,
    reply: Reply,
    send: (text: ByteString) => void,
    isSilent: () => boolean,
  ) {
    this.#isSilent = isSilent;
    this.#account = account;
    this.#sources = sources;
    this.#reply = reply;
    this.#send = send;
  }

  get size(): number {
    const { channel, pattern, shard } = this.#names;
    return channel.size + pattern.size + shard.size;
  }

  /** `*` matches both messages and keyspace events; `__redis__:invalidate` matches neither. */
  expects(what: Subscribed): boolean {
    return NAME_KINDS.some((kind) =>
      [...this.#names[kind]].some((name) => {
        const hasEvents = mayHaveEvents(name, kind);
        if (what === "events") return hasEvents;
        return hasEvents ? !ONLY_EVENTS.test(name) : name !== INVALIDATIONS;
      }),
    );
  }

  subscribe(names: readonly ByteString[], kind: NameKind): Action {
    if (names.some((name) => isTooLong(name, kind))) return LONG_CHANNEL;
    return {
      kind: "now",
      isLast: true,
      // A write that any node acknowledged before the subscription must cause no event.
      isCurrent: kind !== "shard" && names.some((name) => mayHaveEvents(name, kind)),
      prepare: (done) => {
        const { channels } = this.#sources;
        if (!channels.subscribe(kind, names, this)) {
          done();
          return;
        }
        this.#prepared = { kind, names, held: [], heldBytes: 0 };
        channels.others.whenKnown(done);
      },
      answer: (reply) => {
        if (this.#isClosed) return;
        const held = this.#prepared?.held ?? [];
        this.#prepared = undefined;
        if (!this.#sources.channels.subscribe(kind, names, this)) {
          reply.error(TOO_MANY);
          return;
        }
        for (const name of names) {
          this.#names[kind].add(name);
          if (kind !== "shard" && mayHaveEvents(name, kind)) {
            this.#sources.notifications.subscribe(name, this, kind === "pattern");
          }
          this.#confirm(reply, "subscribe", kind, name);
        }
        for (const push of held) this.tell(push);
      },
    };
  }

  unsubscribe(names: readonly ByteString[], kind: NameKind): Action {
    return {
      kind: "now",
      isLast: true,
      answer: (reply) => {
        const left = names.length === 0 ? [...this.#names[kind]] : names;
        this.#sources.channels.unsubscribe(kind, left, this);
        for (const name of left) {
          this.#names[kind].delete(name);
          this.#sources.notifications.unsubscribe(name, this, kind === "pattern");
          this.#confirm(reply, "unsubscribe", kind, name);
        }
        if (left.length === 0) this.#confirm(reply, "unsubscribe", kind, undefined);
      },
    };
  }

  /** Has `notify-keyspace-events` of this node. */
  get events(): Pick<Notifications, "setting" | "choose"> {
    return this.#sources.notifications;
  }

  /** The connection was reset. */
  clear(): void {
    for (const kind of NAME_KINDS) {
      const prepared = this.#prepared?.kind === kind ? this.#prepared.names : [];
      const names = [...this.#names[kind], ...prepared];
      this.#names[kind].clear();
      this.#sources.channels.unsubscribe(kind, names, this);
      for (const name of names) {
        this.#sources.notifications.unsubscribe(name, this, kind === "pattern");
      }
    }
    this.#prepared = undefined;
  }

  /** The connection was closed. A command that is still in progress subscribes to nothing. */
  close(): void {
    this.#isClosed = true;
    this.clear();
  }

  mayRead(key: ByteString): boolean {
    return this.#account.mayRead(key);
  }

  tell(push: Push): void {
    if (this.#names[push.kind].has(push.name)) this.#send(push.in(this.#reply.protocol));
    else if (this.#prepared !== undefined) this.#hold(this.#prepared, push);
  }

  /** If there is no room, the subscription begins later, so it has no gap in the middle. */
  #hold(prepared: Prepared, push: Push): void {
    prepared.heldBytes += push.in(this.#reply.protocol).length;
    prepared.held.push(push);
    if (prepared.heldBytes <= RESP_LIMITS.earlyMessageBytesMax) return;
    prepared.held = [];
    prepared.heldBytes = 0;
  }

  /** A confirmation is a message, so a client gets it even if it wants no replies. */
  #confirm(to: Reply, what: string, kind: NameKind, name: ByteString | undefined): void {
    const reply = this.#isSilent() ? new Reply() : to;
    reply.protocol = to.protocol;
    const { channel, pattern, shard } = this.#names;
    reply.push(3);
    reply.bulk(`${PREFIXES[kind]}${what}`);
    reply.bulkOrNone(name);
    reply.integer(kind === "shard" ? shard.size : channel.size + pattern.size);
    if (reply !== to) this.#send(reply.take());
  }
}

function isTooLong(name: ByteString, kind: NameKind): boolean {
  const isOfKey = kind === "channel" && mayHaveEvents(name, kind);
  return name.length > (isOfKey ? EVENT_CHANNEL_BYTES_MAX : LIMITS.nameBytesMax);
}
