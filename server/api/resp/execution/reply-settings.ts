/**
 * The settings that change replies. `legacy-xinfo` omits the fields of Redis 7.2 from XINFO, since
 * go-redis 8 refuses a reply with more fields. `outages=redis` replaces CLUSTERDOWN.
 */
import { type KvReader, LEGACY_XINFO, REDIS_OUTAGES } from "../../../kv/index.ts";

/** The refusals of SENTINEL end differently, and keep their first word. */
const DOWN_WORD = /^CLUSTERDOWN (?=.*; nothing was done$)/u;

type Cluster = Pick<KvReader, "system">;

export function hasLegacyXinfo({ system }: Cluster): boolean {
  return system.setting(LEGACY_XINFO) !== undefined;
}

export function hasRedisOutages({ system }: Cluster): boolean {
  return system.setting(REDIS_OUTAGES) !== undefined;
}

/** Returns an error of this node as the cluster's clients expect it. */
export function wordedError(text: string, reader: Cluster): string {
  return DOWN_WORD.test(text) && hasRedisOutages(reader)
    ? text.replace(DOWN_WORD, "LOADING ")
    : text;
}
