/** The keys that a request names, and the records as etcd shows them. */
import { type ByteString, type KvRecord, prefixEnd } from "../../../kv/index.ts";
import type { Need, Right } from "../../access/principal.ts";
import { ETCD_LIMITS } from "../limits.ts";
import { EMPTY_KEY, KEY_TOO_LONG, type Status } from "../status.ts";
import type { KeyValue } from "../wire/kv-messages.ts";
import type { MessageType } from "../wire/message.ts";

/** One key, or all from `start` up to and excluding `end`; undefined for "up to the last key". */
export type Keys =
  | { readonly key: ByteString }
  | { readonly start: ByteString; readonly end: ByteString | undefined };

interface Named {
  readonly key: ByteString;
  readonly range_end: ByteString;
}

/** As the end of a range, it stands for "up to the last key". */
export const NO_END = "\0";

export function keysOf({ key, range_end: end }: Named): Keys {
  if (end === "") return { key };
  return { start: key, end: end === NO_END ? undefined : boundOf(end) };
}

/** No key lies between a longer bound and this one. */
function boundOf(end: ByteString): ByteString | undefined {
  const { keyBytesMax } = ETCD_LIMITS;
  return end.length <= keyBytesMax ? end : prefixEnd(end.slice(0, keyBytesMax));
}

export function refusalOfKey({ key }: Pick<Named, "key">): Status | undefined {
  if (key === "") return EMPTY_KEY;
  return key.length > ETCD_LIMITS.keyBytesMax ? KEY_TOO_LONG : undefined;
}

/** Returns the keys in any request, also those of inner ones, and the names of locks. */
export function keysIn(type: MessageType<unknown>, message: unknown): readonly Keys[] {
  // A message that was read has exactly the fields of its type.
  const values = message as Readonly<Record<string, unknown>>;
  const inner: Keys[] = [];
  for (const { name, part } of type.fields) {
    if (part === undefined) continue;
    for (const each of [values[name] ?? []].flat()) {
      for (const keys of keysIn(part(), each)) inner.push(keys);
    }
  }
  const field = type.byName("key") ?? type.byName("name");
  if (field?.kind !== "bytes") return inner;
  const named = { key: String(values[field.name]), range_end: String(values["range_end"] ?? "") };
  return [keysOf(named), ...inner];
}

export function needOf(right: Right, keys: Keys): Need {
  return { right, ...keys };
}

export function keyValueOf(key: ByteString, record: KvRecord): KeyValue {
  const { createRevision, revision, version, value, lease } = record;
  return { key, create_revision: createRevision, mod_revision: revision, version, value, lease };
}
