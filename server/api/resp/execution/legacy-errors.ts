/**
 * Releases up to 0.5.0 began these errors with `ERR`, for which phpredis throws no exception.
 * Programs may match the old texts, so an upgraded cluster keeps them (docs/design/redis.md).
 */
import { type KvReader, LEGACY_ERRORS } from "../../../kv/index.ts";
import { featuresAt } from "../../../platform/features.ts";

const NEWER_WORD = /^(?:UNCERTAIN|UNAVAILABLE|INCOMPLETE) /u;

/** Returns an error of this node as the cluster's clients expect it. */
export function wordedError(
  text: string,
  reader: Pick<KvReader, "featureLevel" | "system">,
): string {
  if (!NEWER_WORD.test(text)) return text;
  const isLegacy =
    !featuresAt(reader.featureLevel).hasDistinctErrors ||
    reader.system.setting(LEGACY_ERRORS.record) !== undefined;
  return isLegacy ? text.replace(NEWER_WORD, "ERR ") : text;
}
