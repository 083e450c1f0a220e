/**
 * Says how many keys a quota would evict at once. The keys are read in short steps, so the figures
 * may mix several revisions. The rules are those of `isProtected` in
 * kv/3-execution/system/usage.ts.
 */
import type { QuotaLimits, QuotaPreview } from "../../../../clients/contract.ts";
import {
  type ByteString,
  databaseOf,
  isEvictable,
  isQueueKey,
  type KvRecord,
  nameOf,
  recordBytes,
  type Used,
} from "../../../kv/index.ts";
import { featuresAt } from "../../../platform/features.ts";
import { STALE } from "../../../replica/outcome.ts";
import type { Deps } from "../deps.ts";
import { withPrefix } from "../keys/list-request.ts";
import type { PlainResponse } from "../response/answer.ts";
import { readRefusedResponse } from "../response/error-response.ts";

const STEP = { limit: 500, bytesMax: 256 * 1_024, keysOnly: true, withLengths: true } as const;

type Sizes = Pick<Used, "keys" | "bytes" | "protectedKeys" | "protectedBytes">;
type Rule = Pick<Used, "prefix" | "evict">;

/** Must be called within a granted read. */
export async function previewOf(
  deps: Pick<Deps, "gateway" | "work">,
  prefix: ByteString,
  limits: QuotaLimits,
): Promise<QuotaPreview | PlainResponse> {
  const { evict } = limits;
  if (evict === undefined) return { evictedKeys: 0 };
  const { quotas } = deps.gateway.reader;
  const narrower = quotas.filter((quota) => quota.prefix !== prefix && isIn(quota.prefix, prefix));
  const sizes =
    quotas.find((quota) => quota.prefix === prefix && quota.evict === evict) ??
    (await measure(deps, prefix, [{ prefix, evict }, ...narrower]));
  return "keys" in sizes ? evictionIn(sizes, limits) : sizes;
}

/** Nobody knows the victims yet, so they are taken to have the average size. */
function evictionIn(
  sizes: Sizes,
  { keysMax = Infinity, bytesMax = Infinity }: QuotaLimits,
): QuotaPreview {
  const keys = sizes.keys - sizes.protectedKeys;
  const bytes = sizes.bytes - sizes.protectedBytes;
  const byKeys = Math.max(0, sizes.keys - keysMax);
  const excessBytes = Math.max(0, sizes.bytes - bytesMax);
  const byBytes = keys === 0 ? 0 : Math.ceil((excessBytes * keys) / bytes);
  const evictedKeys = Math.min(keys, Math.max(byKeys, byBytes));
  const isEstimate = excessBytes > 0 && excessBytes < bytes && byKeys < keys;
  return { evictedKeys, keys: sizes.keys, ...(isEstimate && { isEstimate }) };
}

function measure(
  { gateway, work }: Pick<Deps, "gateway" | "work">,
  prefix: ByteString,
  rules: readonly Rule[],
): Promise<Sizes | PlainResponse> {
  const sizes = { keys: 0, bytes: 0, protectedKeys: 0, protectedBytes: 0 };
  const range = withPrefix(prefix);
  let start: ByteString | undefined = prefix;
  const countFrom = (first: ByteString): ByteString | undefined => {
    const page = gateway.reader.withCollections.list({ ...STEP, start: first, end: range.end });
    const { hasProtectedQueueKeys } = featuresAt(gateway.reader.featureLevel);
    for (const { key, record } of page.items) {
      const { collection, expiresAt, wholeLength = 0 } = record;
      const bytes = collection?.bytes ?? recordBytes(nameOf(key).length, wholeLength);
      sizes.keys += 1;
      sizes.bytes += bytes;
      const isOfQueue =
        hasProtectedQueueKeys &&
        collection === undefined &&
        isQueueKey(key, expiresAt, wholeLength, () => String(gateway.reader.get(key)?.value));
      if (!isOfQueue && mayEvict(rules, key, record)) continue;
      sizes.protectedKeys += 1;
      sizes.protectedBytes += bytes;
    }
    return page.next;
  };
  return new Promise((resolve) =>
    work.add(() => {
      gateway.read(STALE, (outcome) => {
        start = outcome.kind === "granted" && start !== undefined ? countFrom(start) : undefined;
        if (outcome.kind !== "granted") resolve(readRefusedResponse(outcome));
        else if (start === undefined) resolve(sizes);
      });
      return start === undefined;
    }),
  );
}

function mayEvict(rules: readonly Rule[], key: ByteString, record: KvRecord): boolean {
  if (record.lease !== 0 || record.collection?.kind === "stream") return false;
  return rules.every(
    ({ prefix, evict }) => isEvictable(evict, record.expiresAt) || !isIn(key, prefix),
  );
}

function isIn(key: ByteString, prefix: ByteString): boolean {
  return databaseOf(key) === databaseOf(prefix) && key.startsWith(prefix);
}
