/**
 * The rights that commands for channels need. They are those for keys: `read` to subscribe and
 * `write` to publish, with the name of the channel in place of a key.
 *
 * A pattern such as `__keyspace*:shop*` is meant for the keys `shop…`, but also matches the channel
 * of `bank:shop`. So the right to subscribe does not suffice: each event and each message is
 * checked again when it is sent.
 */
import { type ByteString, prefixEnd } from "../../../kv/index.ts";
import { may, type Need, type Principal } from "../../access/principal.ts";
import { literalPrefix } from "../keys/glob.ts";
import { INVALIDATIONS, type NameKind } from "./names.ts";
import { mayHaveEvents, prefixesOfEvents } from "./notifications.ts";

const KINDS: ReadonlyMap<string, NameKind> = new Map([
  ["subscribe", "channel"],
  ["psubscribe", "pattern"],
  ["ssubscribe", "shard"],
]);
export const SUBSCRIBING: ReadonlySet<string> = new Set(KINDS.keys());

/** `command` is the first word in lower case. */
export function mayUseChannels(
  caller: Principal,
  command: string,
  words: readonly ByteString[],
): boolean {
  const kind = KINDS.get(command);
  if (kind !== undefined) return words.slice(1).every((name) => maySubscribe(caller, name, kind));
  if (command === "publish" || command === "spublish") {
    return may(caller, { right: "write", key: words[1] ?? "" });
  }
  if (command !== "pubsub") return true;
  const [, what = "", ...names] = words;
  if (/^(?:shard)?channels$/iu.test(what))
    return may(caller, readsFrom(literalPrefix(names[0] ?? "")));
  return names.every((key) => may(caller, { right: "read", key }));
}

function maySubscribe(caller: Principal, name: ByteString, kind: NameKind): boolean {
  // Each connection gets only the invalidations of its own token.
  if (kind === "channel" && name === INVALIDATIONS) return true;
  if (mayHaveEvents(name, kind)) {
    return prefixesOfEvents(name).some((prefix) => may(caller, readsFrom(prefix)));
  }
  if (kind === "pattern") return may(caller, readsFrom(literalPrefix(name)));
  return may(caller, { right: "read", key: name });
}

export function readsFrom(start: ByteString): Need {
  return { right: "read", start, end: prefixEnd(start) };
}
