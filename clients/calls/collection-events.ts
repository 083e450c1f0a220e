/** Converts the events of a watch to those of a collection, which have items for records. */
import type { KeyDeletion } from "../contract.ts";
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
    return { ...rest, items: await Promise.all(entries.map((entry) => values.decode(entry))) };
  }
  if (event.kind !== "change") return event;
  const changes = event.changes.map((change) => toItemChange(change, values));
  return { ...event, changes: await Promise.all(changes) };
}

async function toItemChange<Value>(
  change: WatchedChange,
  values: Decoder<Value>,
): Promise<ItemChange<Value>> {
  const { key, previous, omitted } = change;
  const common = {
    id: values.idOf(key),
    ...(previous && { previous: await values.decode(previous) }),
    ...(omitted && { omitted }),
  };
  if (change.type === "delete") return { type: "delete", ...common, cause: change.cause };
  return { type: "put", ...common, item: await values.decode(change.entry) };
}
