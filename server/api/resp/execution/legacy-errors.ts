/**
 * Releases up to 0.5.0 began these errors with `ERR`, for which phpredis throws no exception.
 * Programs may match the old texts, so an upgraded cluster keeps them (docs/design/redis.md). It
 * also keeps the fields of XINFO, since go-redis 8 refuses a reply with more of them.
 */
import { type KvReader, LEGACY_ERRORS } from "../../../kv/index.ts";
import { featuresAt } from "../../../platform/features.ts";

const NEWER_WORD = /^(?:UNCERTAIN|UNAVAILABLE|INCOMPLETE) /u;

type Cluster = Pick<KvReader, "featureLevel" | "system">;

/** Whether the cluster's clients expect the replies of release 0.5.0. */
export function hasLegacyReplies({ featureLevel, system }: Cluster): boolean {
  return (
    !featuresAt(featureLevel).hasDistinctErrors ||
    system.setting(LEGACY_ERRORS.record) !== undefined
  );
}

/** Returns an error of this node as the cluster's clients expect it. */
export function wordedError(text: string, reader: Cluster): string {
  if (!NEWER_WORD.test(text)) return text;
  return hasLegacyReplies(reader) ? text.replace(NEWER_WORD, "ERR ") : text;
}
