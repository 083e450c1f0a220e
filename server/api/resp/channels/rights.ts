/**
 * The rights that commands for channels need. They are those for keys: `read` to subscribe and
 * `write` to publish, with the name of the channel in place of a key.
 */
import { type ByteString, prefixEnd } from "../../../kv/index.ts";
import type { Need } from "../../access/principal.ts";
import { literalPrefix } from "../keys/glob.ts";
import { INVALIDATIONS, type NameKind } from "./names.ts";
import { mayHaveEvents, prefixOfEvents } from "./notifications.ts";

const KINDS: ReadonlyMap<string, NameKind> = new Map([
  ["subscribe", "channel"],
  ["psubscribe", "pattern"],
  ["ssubscribe", "shard"],
]);
export const SUBSCRIBING: ReadonlySet<string> = new Set(KINDS.keys());

/** `command` is the first word in lower case. */
export function channelNeeds(command: string, words: readonly ByteString[]): readonly Need[] {
  const kind = KINDS.get(command);
  if (kind !== undefined) {
    // Each connection gets only the invalidations of its own token.
    const names = words.slice(1).filter((name) => kind !== "channel" || name !== INVALIDATIONS);
    return names.map((name) => toSubscribe(name, kind));
  }
  if (command === "publish" || command === "spublish") {
    return [{ right: "write", key: words[1] ?? "" }];
  }
  if (command !== "pubsub") return [];
  const [, what = "", ...names] = words;
  if (/^(?:shard)?channels$/iu.test(what)) return [readsFrom(literalPrefix(names[0] ?? ""))];
  return names.map((key) => ({ right: "read", key }));
}

function toSubscribe(name: ByteString, kind: NameKind): Need {
  if (mayHaveEvents(name, kind)) return readsFrom(prefixOfEvents(name));
  return kind === "pattern" ? readsFrom(literalPrefix(name)) : { right: "read", key: name };
}

export function readsFrom(start: ByteString): Need {
  return { right: "read", start, end: prefixEnd(start) };
}
