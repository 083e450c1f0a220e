/**
 * A quota as a record of the system space: `quota/PREFIX`, or `quota3/PREFIX` for database 3. Its
 * value has four numbers, and from feature level 8 on possibly a policy of eviction.
 */

import { EVICTION_POLICIES } from "../../../../clients/contract/access-contract.ts";
import type { EvictionPolicy, QuotaLimits } from "../../../../clients/contract.ts";
import { databaseOf, keyIn, nameOf } from "../../1-store/records/database.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { SystemReader } from "./system-space.ts";

export const ALL_QUOTAS = "quota";
export const QUOTAS = `${ALL_QUOTAS}/`;

/** The limits for all keys with a prefix; 0 for none. */
export interface Quota {
  readonly prefix: ByteString;
  readonly bytesMax: number;
  readonly keysMax: number;
  /** Beyond these limits a warning is reported; nothing is refused. */
  readonly bytesWarn: number;
  readonly keysWarn: number;
  /** Undefined for a quota that refuses writes when it is full. */
  readonly evict: EvictionPolicy | undefined;
}

/** Within a database, a quota comes before the narrower ones. */
export function quotasIn(system: SystemReader): readonly Quota[] {
  return system.list(ALL_QUOTAS).map(({ name, value }) => {
    const words = value.split(" ");
    const [bytesMax = 0, keysMax = 0, bytesWarn = 0, keysWarn = 0] = words.map(Number);
    const evict = EVICTION_POLICIES.find((policy) => policy === words[4]);
    const slashAt = name.indexOf("/");
    const prefix = keyIn(Number(name.slice(ALL_QUOTAS.length, slashAt)), name.slice(slashAt + 1));
    return { prefix, bytesMax, keysMax, bytesWarn, keysWarn, evict };
  });
}

export function quotaToName(prefix: ByteString): ByteString {
  const database = databaseOf(prefix);
  return database === 0 ? QUOTAS + prefix : `${ALL_QUOTAS}${database}/${nameOf(prefix)}`;
}

export function quotaToValue(limits: QuotaLimits): ByteString {
  const { bytesMax = 0, keysMax = 0, bytesWarn = 0, keysWarn = 0, evict } = limits;
  const numbers = `${bytesMax} ${keysMax} ${bytesWarn} ${keysWarn}`;
  return evict === undefined ? numbers : `${numbers} ${evict}`;
}

/** Whether all keys of `inner` belong to `outer`. */
export function isWithin(inner: Quota, outer: Quota): boolean {
  const isSameDatabase = databaseOf(inner.prefix) === databaseOf(outer.prefix);
  return isSameDatabase && inner.prefix.startsWith(outer.prefix);
}
