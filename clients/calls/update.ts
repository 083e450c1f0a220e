/** Changes a value by a function, again and again until no other write has come in between. */
import { UPDATE } from "../encoding/arguments.ts";
import { type Key, keyPath } from "../encoding/key.ts";
import type { Entry } from "../entry.ts";
import type {
  AnyCondition,
  Change,
  ConditionFailed,
  Deleted,
  PutOptions,
  ReadOptions,
  UpdateOptions,
  Value,
  WriteOptions,
  Written,
} from "../options.ts";
import type { ClusterCaller } from "../transport/caller.ts";
import { requireNoCollection } from "./strings-only.ts";

/** The calls of the client for one key, on which other calls are built. */
export interface KeyCalls {
  get(key: Key, options?: ReadOptions): Promise<Entry | undefined>;
  put(
    key: Key,
    value: Value,
    options?: PutOptions & AnyCondition,
  ): Promise<Written | ConditionFailed>;
  delete(key: Key, options?: WriteOptions & AnyCondition): Promise<Deleted | ConditionFailed>;
}

export type Changer = (entry: Entry | undefined) => Change | Promise<Change>;

export async function update(
  kv: KeyCalls,
  caller: ClusterCaller,
  key: Key,
  change: Changer,
  options: UpdateOptions,
): Promise<Written | Deleted | undefined> {
  UPDATE.check(options);
  const { done } = await caller.repeat(keyPath(key), options, async (rest) => {
    const entry = await kv.get(key, rest);
    const value = await change(entry);
    if (value === undefined || (value === null && entry === undefined)) return { done: undefined };
    const condition =
      entry === undefined ? ({ ifAbsent: true } as const) : { ifRevision: entry.revision };
    const result =
      value === null
        ? await kv.delete(key, { ...rest, ...condition })
        : await kv.put(key, value, { ...optionsFor(entry, options), ...rest, ...condition });
    if (result.ok) return { done: result };
    if (result.omitted !== undefined) await requireNoCollection(caller, key, rest);
    return undefined;
  });
  return done;
}

function optionsFor(entry: Entry | undefined, options: UpdateOptions): UpdateOptions {
  if (entry === undefined) return { ...options, keepExpiry: undefined };
  return options.keepExpiry ? { ...options, ttl: undefined, ttlMs: undefined } : options;
}
