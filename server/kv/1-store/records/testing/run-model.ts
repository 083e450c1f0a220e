/**
 * Compares the store with its model, one seed after another:
 *
 *     node --import tsx server/kv/1-store/records/testing/run-model.ts [SEEDS] [STEPS] [FROM]
 */
import { argv } from "node:process";
import { pathToFileURL } from "node:url";
import { SeededRandom } from "../../../../../raft/index.ts";
import { EngineStore } from "../../engine-store/engine-store.ts";
import { ShortKeyEngine } from "../../engines/testing/btree.ts";
import { drawHashSecret } from "../../hashes/keyed-hash.ts";
import type { ChunkLimits, ChunkMemory } from "../../memory/chunk.ts";
import { MemoryStore } from "../../memory/memory-store.ts";
import { PackedStore } from "../../packed/packed-store.ts";
import { type Habits, ModelledStore, type OpenCheckedStore } from "./model.ts";

/**
 * The chunks are so small that a few writes fill one, and values count as long although they are
 * quick to write.
 */
const SMALL_CHUNKS: ChunkLimits = {
  chunkBytesMin: 1_024,
  chunkBytesMax: 4_096,
  chunksMax: 16_383,
  longValueBytes: 300,
};

/** Overwrites released chunks, so that a read from one returns wrong data. */
class PoisonedMemory implements ChunkMemory {
  take(byteCount: number): Buffer {
    return Buffer.alloc(byteCount, 0xdb);
  }

  giveBack(bytes: Buffer): void {
    bytes.fill(0xdb);
  }
}

const NOBODY_TOLD = { add: () => {}, remove: () => {} };

export const STORES = {
  memory: (sum) => new MemoryStore(sum, { memory: new PoisonedMemory(), limits: SMALL_CHUNKS }),
  engine: (sum) => new EngineStore(new ShortKeyEngine(), sum, NOBODY_TOLD),
  "long values": (sum) => new EngineStore(new ShortKeyEngine(), sum, NOBODY_TOLD, 2, 0),
} as const satisfies Readonly<Record<string, OpenCheckedStore>>;

/** The stores for `LONG_KEYS`, which need larger chunks. */
export const STORES_OF_LONG_KEYS = {
  ...STORES,
  memory: (sum) => {
    const limits = { ...SMALL_CHUNKS, chunkBytesMin: 32 * 1_024, chunkBytesMax: 64 * 1_024 };
    return new MemoryStore(sum, { memory: new PoisonedMemory(), limits });
  },
} as const satisfies Readonly<Record<string, OpenCheckedStore>>;

export const FAMILIES: Readonly<Record<string, Habits>> = {
  "few keys, written again and again": {
    keys: 12,
    keyOf: (n) => `k${n}`,
    deletions: 20,
    window: 50,
  },
  "many keys that come and go": {
    keys: 1_500,
    keyOf: (n) => `/registry/pods/default/${n}`,
    deletions: 45,
    window: 200,
  },
  "a few unlike all others": {
    keys: 1_500,
    keyOf: (n) => (n % 40 === 0 ? `${n % 7}/${n}` : `/registry/pods/${n % 3}/default/${n}`),
    deletions: 40,
    window: 30,
  },
  "keys that begin like others, of any byte": {
    keys: 600,
    keyOf: (n) => "\0\xff".repeat(n % 9) + String.fromCharCode(n % 256, n >> 8).repeat(n % 3),
    deletions: 30,
    window: 0,
  },
};

/** The lengths at which an engine cuts a key (engine-store/long-key-engine.ts), and the limits. */
const KEY_LENGTHS = [3, 1_024, 1_032, 1_040, 1_157, 1_166, 2_072, 2_323, 15_000, 16_380];

/** Keys that are no elements may be long. */
export const LONG_KEYS: Habits = {
  keys: 160,
  keyOf: (n) => {
    const length = (KEY_LENGTHS[n % KEY_LENGTHS.length] ?? 0) + (Math.floor(n / 10) % 4) - 1;
    const group = Math.floor(n / 40);
    return `${group === 3 ? n : ""}`.padEnd(length, "p") + (["", "\0", "\xff"][group] ?? "q");
  },
  deletions: 35,
  window: 40,
};

export const PIECES: Habits = {
  keys: 4,
  keyOf: (n) => `large ${n}`,
  deletions: 10,
  window: 10,
  hasPieces: true,
  drawLength: (random) => random.below(random.below(30) === 0 ? 250_000 : 30_000),
};

/** The lengths at which a cell of the packed store changes its form. */
const THRESHOLDS = [0, 48, 112, 4_096, 65_536];

export const PACKED_FAMILIES: Readonly<Record<string, Habits>> = {
  ...FAMILIES,
  "keys and values of every size": {
    keys: 400,
    deletions: 30,
    window: 0,
    keyOf: (n) => `${n % 3}`.padEnd((n * 37) % 1_200, n % 2 === 0 ? "p" : `${n}`),
    drawLength: (random) =>
      random.below(8) === 0
        ? Math.abs((THRESHOLDS[random.below(THRESHOLDS.length)] ?? 0) + random.below(9) - 4)
        : random.below(2 ** random.below(14)),
  },
  "a long prefix that a few keys lack": {
    keys: 600,
    deletions: 40,
    window: 0,
    keyOf: (n) => `${n % 5}${"p".repeat(n % 31 === 0 ? n : 930)}${n}`,
  },
  "a queue that fills and drains at either end": {
    keys: 700,
    deletions: 70,
    window: 0,
    phaseWrites: 700,
    keyOf: (n) => `queue/${1_000 + n}`,
  },
};

/** With small leaves, a few hundred records make a deep tree. */
export function runPackedModel(seed: number, habits: Habits, steps: number): void {
  const open: OpenCheckedStore = (sum) => new PackedStore(sum, [undefined, 10, 24][seed % 3]);
  runModel(open, seed, { ...habits, isOfPresent: true }, steps);
}

export function runModel(
  open: OpenCheckedStore,
  seed: number,
  habits: Habits,
  steps: number,
): void {
  drawHashSecret(new SeededRandom(seed));
  const store = new ModelledStore(new SeededRandom(seed), habits, open);
  try {
    for (let step = 1; step <= steps; step += 1) {
      store.step();
      if (step % 500 === 0) store.check();
      if (step % 700 === 0) store.resumeImage();
      if (step % 1_100 === 0) store.restart();
    }
    store.settle();
    store.check();
  } catch (error) {
    throw new Error(`seed ${seed}`, { cause: error });
  }
}

if (import.meta.url === pathToFileURL(argv[1] ?? "").href) {
  const [seeds = 100, steps = 20_000, from = 1] = argv.slice(2).map(Number);
  for (let seed = from; seed < from + seeds; seed += 1) {
    for (const habits of Object.values(FAMILIES)) {
      for (const open of Object.values(STORES)) runModel(open, seed, habits, steps);
    }
    for (const open of Object.values(STORES_OF_LONG_KEYS)) runModel(open, seed, LONG_KEYS, steps);
    for (const open of Object.values(STORES)) runModel(open, seed, PIECES, steps);
    for (const habits of Object.values(PACKED_FAMILIES)) runPackedModel(seed, habits, steps);
  }
  process.stdout.write(
    `${seeds} seeds of ${steps} steps in ${Object.keys(FAMILIES).length} ways\n`,
  );
}
