/**
 * Keyspace notifications: the subscriptions to channels, and the messages for changes of records.
 * They are read from history like every watch, so writes need no additional work.
 *
 * As in Redis, earlier changes are not reported, and a disconnected client misses changes: `GET
 * /v1/watch` is for clients that must not miss any.
 */

import type { ByteString, KvRecord, RecordChange } from "../../kv/index.ts";
import { HISTORY_LEVEL, textOf } from "../../kv/index.ts";
import type { NodeGateway } from "../gateway.ts";
import type { NameKind } from "./channels/names.ts";
import { Push, type Subscriber } from "./channels/push.ts";
import { literalPrefix, matches } from "./glob.ts";

const KEYSPACE = "__keyspace@0__:";
const KEYEVENT = "__keyevent@0__:";
/** A pattern that is meant for events, and does not merely match their channels. */
const NAMES_EVENTS = /__|keyspace|keyevent/u;
/** The number of changes that are examined in one step. */
const SLICE_CHANGES = 500;
const HERE = { consistency: "stale", minRevision: 0, forward: true } as const;

/** Whether the channel, or one that matches the pattern, has keyspace events. */
export function mayHaveEvents(name: ByteString, kind: NameKind): boolean {
  if (kind === "shard") return false;
  if (name.startsWith(KEYSPACE) || name.startsWith(KEYEVENT)) return true;
  const start = literalPrefix(name);
  return kind === "pattern" && (KEYSPACE.startsWith(start) || KEYEVENT.startsWith(start));
}

/** Returns the common beginning of all keys whose events a subscription with this name can have. */
export function prefixOfEvents(name: ByteString): ByteString {
  return name.startsWith(KEYSPACE) ? literalPrefix(name.slice(KEYSPACE.length)) : "";
}

export class Notifications {
  readonly #gateway: Pick<NodeGateway, "reader" | "read" | "onAdvance">;
  readonly #work: (step: () => boolean) => void;
  /** Each with the revision behind which it is told. */
  readonly #channels = new Map<ByteString, Map<Subscriber, number>>();
  readonly #patterns = new Map<ByteString, Map<Subscriber, number>>();
  /** Changes up to this revision were reported. */
  #revision = 0;
  #isWorking = false;
  #isHooked = false;
  /** `notify-keyspace-events`, whose `K` and `E` give events to patterns such as `*`, too. */
  setting = "";

  constructor(
    gateway: Pick<NodeGateway, "reader" | "read" | "onAdvance">,
    work: (step: () => boolean) => void,
  ) {
    this.#gateway = gateway;
    this.#work = work;
  }

  /** Tells of what comes behind the present revision. */
  subscribe(name: ByteString, listener: Subscriber, isPatterned: boolean): void {
    const { revision } = this.#gateway.reader;
    if (this.#channels.size + this.#patterns.size === 0) this.#revision = revision;
    const names = isPatterned ? this.#patterns : this.#channels;
    const listeners = names.get(name) ?? new Map<Subscriber, number>();
    if (!listeners.has(listener)) listeners.set(listener, revision);
    names.set(name, listeners);
    if (this.#isHooked) return;
    this.#isHooked = true;
    this.#gateway.onAdvance(() => this.#wake());
  }

  unsubscribe(name: ByteString, listener: Subscriber, isPatterned: boolean): void {
    const names = isPatterned ? this.#patterns : this.#channels;
    const listeners = names.get(name);
    listeners?.delete(listener);
    if (listeners?.size === 0) names.delete(name);
  }

  #wake(): void {
    if (this.#isWorking || this.#channels.size + this.#patterns.size === 0) return;
    this.#isWorking = true;
    this.#work(() => {
      this.#isWorking = this.#step();
      return !this.#isWorking;
    });
  }

  /** Returns true if there are more changes. A node that may not show its state reports nothing. */
  #step(): boolean {
    let isMore = false;
    this.#gateway.read(HERE, (outcome) => {
      if (outcome.kind === "granted") isMore = this.#tellSome();
    });
    return isMore;
  }

  /** Reports whole revisions, until there were enough changes. */
  #tellSome(): boolean {
    const { reader } = this.#gateway;
    if (reader.featureLevel < HISTORY_LEVEL) return false;
    let left = SLICE_CHANGES;
    let isMore = false;
    const from = Math.max(this.#revision, reader.compactedRevision);
    reader.withCollections.changesAfter(from, (change) => {
      isMore = left <= 0 && change.revision !== this.#revision;
      if (isMore) return false;
      left -= 1;
      this.#revision = change.revision;
      this.#tell(change);
      return true;
    });
    if (!isMore) this.#revision = reader.revision;
    return isMore;
  }

  #tell(change: RecordChange): void {
    const key = textOf(change.key);
    for (const event of eventsOf(change)) {
      this.#publish(`${KEYSPACE}${key}`, event, change.revision);
      this.#publish(`${KEYEVENT}${event}`, key, change.revision);
    }
  }

  #publish(channel: ByteString, message: ByteString, revision: number): void {
    const listeners = this.#channels.get(channel);
    if (listeners !== undefined) {
      tellSince(revision, listeners, new Push("channel", channel, channel, message));
    }
    const isForAll = this.setting.includes(channel.startsWith("__keyspace") ? "K" : "E");
    for (const [pattern, those] of this.#patterns) {
      if (!(isForAll || NAMES_EVENTS.test(pattern)) || !matches(pattern, channel)) continue;
      tellSince(revision, those, new Push("pattern", pattern, channel, message));
    }
  }
}

function tellSince(revision: number, listeners: ReadonlyMap<Subscriber, number>, push: Push): void {
  for (const [listener, since] of listeners) if (revision > since) listener.tell(push);
}

/** The events of collections: more elements, fewer, or as many as before. */
const OF_COLLECTIONS = {
  hash: ["hset", "hdel", "hset"],
  list: ["rpush", "lpop", "lset"],
  set: ["sadd", "srem", "sadd"],
  "sorted-set": ["zadd", "zrem", "zadd"],
  stream: ["xadd", "xdel", "xadd"],
} as const;

/** History has what became of a key, and not by which command. */
function eventsOf(change: RecordChange): readonly string[] {
  if (change.kind === "delete") return [change.cause === "write" ? "del" : "expired"];
  const { record, previous } = change;
  const isEnding = record.expiresAt !== 0;
  if (record.version === previous?.version) return [isEnding ? "expire" : "persist"];
  const written = writtenEvent(record, previous);
  return isEnding && record.expiresAt !== previous?.expiresAt ? [written, "expire"] : [written];
}

function writtenEvent({ collection }: KvRecord, previous: KvRecord | undefined): string {
  if (collection === undefined) return "set";
  const before = previous?.collection?.length ?? 0;
  const [more, fewer, equal] = OF_COLLECTIONS[collection.kind];
  return collection.length > before ? more : collection.length < before ? fewer : equal;
}
