/** What metrics, reports and `INFO` say about the quotas that evict. */
import type { EvictionPolicy, Report } from "../../../clients/contract.ts";
import { EXCESS_PART_MAX, isWithin, type KvReader, keyIn, type Used } from "../../kv/index.ts";
import type { Figure } from "./sources.ts";

export const CACHE_FIGURES: readonly Figure[] = [
  {
    name: "raft_kv_cache_hits_total",
    type: "counter",
    help: "Reads at this node that found their key, in quotas that evict.",
    read: ({ gateway }) => gateway.reader.cache.hits,
  },
  {
    name: "raft_kv_cache_misses_total",
    type: "counter",
    help: "Reads at this node that did not find their key, in quotas that evict.",
    read: ({ gateway }) => gateway.reader.cache.misses,
  },
  {
    name: "raft_kv_evicted_keys_total",
    type: "counter",
    help: "Evicted keys; every node counts all of them.",
    read: ({ gateway }) => gateway.reader.cache.evictions,
  },
];

/** Returns undefined if no quota evicts. */
export function cacheReport({
  quotas,
  cache,
}: Pick<KvReader, "quotas" | "cache">): Report["cache"] {
  const evicting = quotas.filter(({ evict }) => evict !== undefined);
  if (evicting.length === 0) return undefined;
  const widest = evicting.filter(
    (quota) => !evicting.some((other) => other !== quota && isWithin(quota, other)),
  );
  const { hits, misses, evictions } = cache;
  return {
    hits,
    misses,
    evictions,
    bytes: widest.reduce((sum, { bytes }) => sum + bytes, 0),
    bytesMax: widest.reduce((sum, quota) => sum + bytesWhenFull(quota), 0),
  };
}

/** For a limit on keys, the keys to come are taken to be as large as the present ones. */
function bytesWhenFull({ bytesMax, keysMax, bytes, keys }: Used): number {
  const byKeys = keysMax === 0 ? Infinity : (keysMax * bytes) / Math.max(1, keys);
  const full = keys === 0 && bytesMax !== 0 ? bytesMax : Math.min(bytesMax || Infinity, byKeys);
  return Math.ceil(full * (1 + EXCESS_PART_MAX));
}

/** Returns the policy of the quota that covers all of a database. */
export function policyOf(quotas: readonly Used[], database: number): EvictionPolicy | undefined {
  return quotas.find(({ prefix }) => prefix === keyIn(database, ""))?.evict;
}
