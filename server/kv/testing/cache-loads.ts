/** Loads for a cache, and their hit ratios with the eviction of a leader, in one process. */
import type { SeededRandom } from "../../../raft/index.ts";
import { encodePut } from "../2-commands/command/command.ts";
import { encodeSystemWrite } from "../2-commands/command/wide-command.ts";
import { quotaToName, quotaToValue } from "../3-execution/system/quota-record.ts";
import { FEATURE_LEVEL_MAX, KvStateMachine } from "../5-machine/kv-state-machine.ts";
import { keyOfRank, ratioOf, slidingTrace, zipfTrace } from "./cache-trace.ts";
import { LogWriter } from "./entries.ts";

export interface CacheLoad {
  /** Returns the keys that are used, in a cache with room for `entries` keys. */
  readonly trace: (random: SeededRandom, entries: number, reads: number) => readonly string[];
  /** Whether the first use of each key is a write without a read. */
  readonly writesFirst?: true;
  /** Whether counting the reads must beat LRU. */
  readonly isStatic?: true;
}

/** So many keys are read together, and those that are missing are then written together. */
const BATCH = 20;

function traceOf(reads: number, rankAt: (at: number) => number): readonly string[] {
  return Array.from({ length: reads }, (_, at) => keyOfRank(rankAt(at)));
}

/** Every fourth use is of a new key. The others are of a key that is as old as `age` says. */
function following(reads: number, age: () => number): readonly string[] {
  return traceOf(reads, (at) => Math.floor(at / 4) - (at % 4 === 0 ? 0 : Math.floor(age())));
}

export const CACHE_LOADS: Readonly<Record<string, CacheLoad>> = {
  "static Zipf": {
    trace: (random, entries, reads) => zipfTrace(random, 10 * entries, reads),
    isStatic: true,
  },
  "static Zipf beside a scan": {
    trace: (random, entries, reads) =>
      zipfTrace(random, 10 * entries, reads).map((key, at) => (at % 4 === 0 ? `scan:${at}` : key)),
    isStatic: true,
  },
  "a window that slides": { trace: slidingTrace },
  "a set that is replaced": {
    trace: (random, entries, reads) =>
      traceOf(reads, (at) => entries * Math.floor(at / 8 / entries) + random.below(0.9 * entries)),
  },
  "Zipf whose keys are replaced": {
    trace: (random, entries, reads) =>
      zipfTrace(random, 10 * entries, reads).map((key, at) => key + Math.floor(at / 4 / entries)),
  },
  "static Zipf beside a window": {
    trace(random, entries, reads) {
      const sliding = slidingTrace(random, entries / 2, reads / 2);
      return zipfTrace(random, 10 * entries, reads / 2).flatMap((key, at) => [
        `static ${key}`,
        sliding[at] ?? key,
      ]);
    },
  },
  "static Zipf, then a window": {
    trace: (random, entries, reads) => [
      ...zipfTrace(random, 10 * entries, reads / 2).map((key) => `static ${key}`),
      ...slidingTrace(random, entries, reads / 2),
    ],
  },
  "new keys are read most": {
    trace: (random, entries, reads) =>
      following(reads, () => (-entries / 3) * Math.log(1 - random.next())),
  },
  "keys are written, and read later": {
    trace: (random, entries, reads) => following(reads, () => random.below(0.9 * entries)),
    writesFirst: true,
  },
  "each key is read once more": {
    trace: (_random, entries, reads) =>
      traceOf(reads, (at) => Math.floor(at / 2) - (at % 2) * Math.floor(0.45 * entries)),
  },
};

/** Replays a trace against a quota of `entries` keys. */
export function ratioOfQuota(
  trace: readonly string[],
  entries: number,
  { writesFirst }: Pick<CacheLoad, "writesFirst">,
): number {
  const log = new LogWriter(new KvStateMachine());
  const { reader, evictor } = log.machine;
  log.raiseLevel(FEATURE_LEVEL_MAX);
  const value = quotaToValue({ keysMax: entries, evict: "allkeys" });
  log.apply(
    encodeSystemWrite({ compares: [], changes: [{ name: quotaToName(""), value, ttlMs: 0 }] }),
  );
  const seen = new Set<string>();
  const missed = new Set<string>();
  const hits = trace.map((key, at) => {
    const isHit = missed.has(key) || reader.get(key) !== undefined;
    if (writesFirst !== true || seen.has(key)) reader.noteRead(key, isHit);
    else seen.add(key);
    if (!isHit) missed.add(key);
    if (at % BATCH !== 0) return isHit;
    evictor.noteReads(evictor.takeReads());
    log.applyTogether([...missed].map((one) => encodePut({ key: one, value: "v", type: "text" })));
    missed.clear();
    for (let next = evictor.next(); next !== undefined; next = evictor.next()) {
      if (next.command !== undefined) log.apply(next.command);
      next.ended();
    }
    return isHit;
  });
  return ratioOf(hits);
}

/** Returns by how much the hit ratio must exceed that of an exact LRU. */
export function leadMinOf({ isStatic }: Pick<CacheLoad, "isStatic">): number {
  return isStatic === true ? 0.03 : -0.05;
}
