/** The names of channels and patterns to which somebody subscribes, with the number of those. */

import type { ByteString } from "../../../kv/index.ts";
import { TextMap } from "../../../platform/text-map.ts";
import { matches } from "../keys/glob.ts";

/** `shard` is the separate set of channels of SSUBSCRIBE and SPUBLISH. */
export type NameKind = "channel" | "pattern" | "shard";
export const NAME_KINDS: readonly NameKind[] = ["channel", "pattern", "shard"];

/** The channel on which a client of RESP2 gets the invalidations of client-side caching. */
export const INVALIDATIONS = "__redis__:invalidate";

/** The number of subscriptions by name. */
export type Counts = ReadonlyMap<ByteString, number>;

/** The channels and patterns to which one node subscribes. */
export class Names {
  readonly #counts: Readonly<Record<NameKind, Map<ByteString, number>>> = {
    channel: new TextMap(),
    pattern: new TextMap(),
    shard: new TextMap(),
  };

  of(kind: NameKind): Counts {
    return this.#counts[kind];
  }

  set(kind: NameKind, name: ByteString, count: number): void {
    if (count === 0) this.#counts[kind].delete(name);
    else this.#counts[kind].set(name, count);
  }

  clear(): void {
    for (const kind of NAME_KINDS) this.#counts[kind].clear();
  }

  /** Returns how many subscriptions get a message that is published to this channel. */
  receivers(kind: "channel" | "shard", channel: ByteString): number {
    let count = this.#counts[kind].get(channel) ?? 0;
    if (kind === "shard") return count;
    for (const [pattern, more] of this.#counts.pattern) {
      if (matches(pattern, channel)) count += more;
    }
    return count;
  }
}
