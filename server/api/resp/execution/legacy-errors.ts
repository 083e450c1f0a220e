/**
 * Releases up to 0.5.0 began these errors with `ERR`, for which phpredis throws no exception.
 * Programs may match the old texts, so an upgraded cluster keeps them (docs/design/redis.md). It
 * also keeps the fields of XINFO, since go-redis 8 refuses a reply with more of them.
 *
 * Two more settings change replies: `legacy-xinfo` keeps only those fields, and `outages=redis`
 * replaces CLUSTERDOWN.
 */
import { type KvReader, LEGACY_ERRORS, LEGACY_XINFO, REDIS_OUTAGES } from "../../../kv/index.ts";
import { featuresAt } from "../../../platform/features.ts";

const NEWER_WORD = /^(?:UNCERTAIN|UNAVAILABLE|INCOMPLETE) /u;
/** The refusals of SENTINEL end differently, and keep their first word. */
const DOWN_WORD = /^CLUSTERDOWN (?=.*; nothing was done$)/u;

type Cluster = Pick<KvReader, "featureLevel" | "system">;

/** Whether the cluster's clients expect the replies of release 0.5.0. */
function hasLegacyReplies({ featureLevel, system }: Cluster): boolean {
  return (
    !featuresAt(featureLevel).hasDistinctErrors ||
    system.setting(LEGACY_ERRORS.record) !== undefined
  );
}

export function hasLegacyXinfo(cluster: Cluster): boolean {
  return hasLegacyReplies(cluster) || cluster.system.setting(LEGACY_XINFO) !== undefined;
}

export function hasRedisOutages({ system }: Cluster): boolean {
  return system.setting(REDIS_OUTAGES) !== undefined;
}

/** Returns an error of this node as the cluster's clients expect it. */
export function wordedError(text: string, reader: Cluster): string {
  if (DOWN_WORD.test(text) && hasRedisOutages(reader)) return text.replace(DOWN_WORD, "LOADING ");
  if (!NEWER_WORD.test(text)) return text;
  return hasLegacyReplies(reader) ? text.replace(NEWER_WORD, "ERR ") : text;
}
