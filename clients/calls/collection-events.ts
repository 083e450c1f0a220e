/** Converts the events of a watch to those of a collection, which have items for records. */
import type { KeyDeletion } from "../contract.ts";
import type { Entry } from "../entry.ts";
import { UnexpectedResponseError } from "../errors.ts";
import type { CollectionValues, Item } from "./collection-values.ts";
import type { WatchEvent, WatchedChange } from "./watch-message.ts";

/** The change of one item by one revision. */
export type ItemChange<Value> = {
  readonly id: string;
  /** The replaced item, if it was requested and existed. */
  readonly previous?: Item<Value>;
  /** There was an item, but it is too long or no longer kept. */
  readonly omitted?: "previous";
} & (
  | { readonly type: "put"; readonly item: Item<Value> }
  | { readonly type: "delete"; readonly cause: KeyDeletion["cause"] }
);

export type ItemEvent<Value> =
  | {
      readonly kind: "change";
      readonly revision: number;
      /** The time on the leader's clock; undefined if unknown. */
      readonly time: number | undefined;
      readonly changes: readonly ItemChange<Value>[];
    }
  /** Some of the existing items, as they were at `revision`. */
  | { readonly kind: "snapshot"; readonly revision: number; readonly items: readonly Item<Value>[] }
  | Extract<WatchEvent, { readonly kind: "synced" | "reset" }>;

type Decoder<Value> = Pick<CollectionValues<unknown, Value>, "decode" | "idOf">;

export async function toItemEvent<Value>(
  event: WatchEvent,
  values: Decoder<Value>,
): Promise<ItemEvent<Value>> {
  if (event.kind === "snapshot") {
    const { entries, ...rest } = event;
    return {
      ...rest,
      items: await Promise.all(entries.map((entry) => decodeAt(entry.revision, entry, values))),
    };
  }
  if (event.kind !== "change") return event;
  const changes = event.changes.map((change) => toItemChange(event.revision, change, values));
  return { ...event, changes: await Promise.all(changes) };
}

async function toItemChange<Value>(
  revision: number,
  change: WatchedChange,
  values: Decoder<Value>,
): Promise<ItemChange<Value>> {
  const { key, previous, omitted } = change;
  const common = {
    id: values.idOf(key),
    ...(previous && { previous: await decodeAt(revision, previous, values) }),
    ...(omitted && { omitted }),
  };
  if (change.type === "delete") return { type: "delete", ...common, cause: change.cause };
  return { type: "put", ...common, item: await decodeAt(revision, change.entry, values) };
}

/** The error ends the watch, and the revision lets a program continue behind the faulty value. */
async function decodeAt<Value>(
  revision: number,
  entry: Entry,
  values: Decoder<Value>,
): Promise<Item<Value>> {
  try {
    return await values.decode(entry);
  } catch (error) {
    // A transform of the schema can throw anything, and programs know its errors by their class.
    if (error instanceof Error) {
      const key = error instanceof UnexpectedResponseError ? "" : `${entry.key}: `;
      const value = `${key}${error.message} (at revision ${revision})`;
      Reflect.defineProperty(error, "message", { value, configurable: true, writable: true });
    }
    throw error;
  }
}
