import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { InvariantError, SeededRandom } from "../../../../../raft/index.ts";
import { sized } from "../../../../../raft/testing/sized.ts";
import { wholeOf } from "../../bytes/byte-range.ts";
import { EngineSpaces } from "../../engine-store/engine-spaces.ts";
import { StoredPieces } from "../../engine-store/stored-pieces.ts";
import type { PieceNode } from "../../pieces/piece-node.ts";
import { editedTree, ROOT_HEIGHT } from "../../pieces/piece-tree.ts";
import { checkEngine } from "../check-engine.ts";
import type { PassingBytes } from "../engine.ts";
import { TwinDisk, TwinFiles } from "../testing/twin-files.ts";
import { BlockFile } from "./block-file.ts";
import { DurableEngine, type Spilling } from "./durable-engine.ts";
import { bytesOf, DELETED, Layer, textOf } from "./layer.ts";
import { SpilledLayer } from "./spilled-layer.ts";

/** The last change of a checkpoint sorts after all others. */
const LAST = ["\xff".repeat(1_300), DELETED] as const;

function spillingTo(files: TwinFiles, layerBytesMax: number): Spilling {
  const open = (): SpilledLayer => {
    const number = Math.max(...files.numbers) + 1;
    const file = new BlockFile(files.open(number), assert.ifError);
    return new SpilledLayer(file, () => files.remove(number));
  };
  return { layerBytesMax, open, onFailed: assert.ifError };
}

/** An engine that closes and writes layers while it is used, in steps of random length. */
class BusyEngine extends DurableEngine {
  readonly #random: SeededRandom;
  readonly #due: (() => void)[];
  #isAbsorbing = false;
  absorbed = 0;

  constructor(random: SeededRandom, due: (() => void)[], layerBytesMax: number) {
    const files = new TwinFiles(new TwinDisk(), (run) => due.push(run));
    const file = new BlockFile(files.open(1), () => {});
    super(file, random.below(2) === 0, () => {}, spillingTo(files, layerBytesMax));
    this.#random = random;
    this.#due = due;
  }

  override put(key: PassingBytes, value: PassingBytes): void {
    super.put(key, value);
    this.#goOn();
  }

  override delete(key: PassingBytes): void {
    super.delete(key);
    this.#goOn();
  }

  #goOn(): void {
    if (this.#random.below(3) === 0) this.#due.shift()?.();
    if (this.#isAbsorbing || this.#random.below(40) !== 0) return;
    const closed = this.beginKeeping();
    // Changes that were not written become part of the next attempt.
    if (this.#random.below(4) === 0) {
      if (this.#random.below(2) === 0) this.reopen(closed);
      return;
    }
    this.#isAbsorbing = true;
    this.absorb(
      closed,
      LAST,
      () => false,
      (error) => {
        assert.equal(error, undefined);
        this.#isAbsorbing = false;
        this.absorbed += 1;
      },
    );
  }
}

test("An engine gives the same answers while its changes are being saved", () => {
  const random = new SeededRandom(7);
  const engines: BusyEngine[] = [];
  const open = (): BusyEngine => {
    const engine = new BusyEngine(random, [], engines.length % 2 === 0 ? Infinity : 1_500);
    engines.push(engine);
    return engine;
  };
  checkEngine(open, { seeds: sized(6, 16), calls: 3_000 });
  assert.ok(engines.every(({ absorbed }) => absorbed > 3));
});

test("Keys that were added and deleted since the last save cost a scan nothing", () => {
  const due: (() => void)[] = [];
  const files = new TwinFiles(new TwinDisk(), (run) => due.push(run));
  const engine = new DurableEngine(new BlockFile(files.open(1), assert.ifError), true, () => {});
  const job = (n: number): Buffer => bytesOf(`job ${10_000 + n}`);
  for (let n = 0; n < 3_000; n += 1) {
    if (n === 1_000) engine.beginKeeping();
    engine.put(job(n), job(n));
    if (n >= 10) engine.delete(job(n - 10));
  }
  const looks = mock.method(Layer.prototype, "nextValue");
  for (const reverse of [false, true]) {
    const found: string[] = [];
    engine.scan({ start: bytesOf("job"), end: bytesOf("joc"), reverse }, (key) => {
      return found.push(Buffer.from(key).toString()) > 0;
    });
    const last = Array.from({ length: 10 }, (_, at) => job(2_990 + at).toString());
    assert.deepEqual(found, reverse ? last.reverse() : last);
  }
  looks.mock.restore();
  const count = looks.mock.callCount();
  assert.ok(count < 60, `${count} changes were looked at`);
});

const item = (n: number): Buffer => bytesOf(`item ${10_000 + n}`);

function firstItems(engine: DurableEngine, reverse: boolean, count = 1, from = 0, to = 9_999) {
  const first: number[] = [];
  engine.scan({ start: item(from), end: item(to), reverse }, (key) => {
    return first.push(Number(textOf(key).slice(5)) - 10_000) < count;
  });
  return first;
}

for (const place of ["the file", "an older layer"]) {
  for (const reverse of [false, true]) {
    test(`pops from the ${reverse ? "end" : "start"} of ${place} take linear time`, () => {
      const count = 1_000;
      const file = new BlockFile(new TwinFiles(new TwinDisk(), () => {}).open(1), assert.ifError);
      const engine = new DurableEngine(file, true, () => {});
      const items = Array.from({ length: count }, (_, n) => item(n));
      if (place === "the file") file.load(items.map((one) => [`${one}`, one] as const).values());
      else for (const one of items) engine.put(one, one);
      engine.beginKeeping();
      const looks = mock.method(Layer.prototype, "hasDeleted");
      for (let n = 0; n < count; n += 1) {
        const wanted = reverse ? count - 1 - n : n;
        assert.deepEqual(firstItems(engine, reverse), [wanted]);
        engine.delete(item(wanted));
      }
      looks.mock.restore();
      assert.ok(looks.mock.callCount() < 40 * count, `${looks.mock.callCount()} looks`);
    });
  }
}

for (const reverse of [false, true]) {
  for (const before of [0, 5]) {
    const title = `${reverse ? "Reverse scans" : "Scans"} pass over deleted keys behind ${before} others`;
    test(`${title} only once, while the keys beside them change`, (context) => {
      const file = new BlockFile(new TwinFiles(new TwinDisk(), () => {}).open(1), assert.ifError);
      const engine = new DurableEngine(file, true, () => {});
      const nth = (n: number): Buffer => item(reverse ? 9_000 - n : n);
      for (let n = 0; n < 2_000; n += 1) engine.put(nth(n), nth(n));
      engine.beginKeeping();
      for (let n = before; n < 2_000; n += 1) engine.delete(nth(n));
      const looks = context.mock.method(Layer.prototype, "hasDeleted");
      // Like LPUSH, whose new element is the first one behind the deleted keys.
      for (let n = 3_000; n > 2_900; n -= 1) {
        engine.put(nth(n), nth(n));
        const found: string[] = [];
        const range = { start: item(0), end: item(9_999), reverse };
        engine.scan(range, (key) => found.push(textOf(key)) <= before);
        assert.equal(found[before], textOf(nth(n)));
      }
      assert.ok(looks.mock.callCount() < 4_000, `${looks.mock.callCount()} looks`);
    });
  }
}

for (const reverse of [false, true]) {
  for (const at of [10, 1_000, 1_900]) {
    const scans = reverse ? "Reverse scans" : "Scans";
    test(`${scans} skip deleted keys, while short-lived keys land behind ${at} of them`, (context) => {
      const file = new BlockFile(new TwinFiles(new TwinDisk(), () => {}).open(1), assert.ifError);
      const engine = new DurableEngine(file, true, () => {});
      const nth = (n: number): Buffer => item(reverse ? 9_000 - n : n);
      for (let n = 0; n <= 2_000; n += 1) engine.put(nth(n), nth(n));
      engine.beginKeeping();
      for (let n = 0; n < 2_000; n += 1) engine.delete(nth(n));
      const looks = context.mock.method(Layer.prototype, "hasDeleted");
      const first = (): string | undefined => {
        const found: string[] = [];
        engine.scan(
          { start: item(0), end: item(9_999), reverse },
          (key) => !found.push(textOf(key)),
        );
        return found[0];
      };
      for (let n = at; n < at + 50; n += 1) {
        assert.equal(first(), textOf(nth(2_000)));
        engine.put(nth(n), nth(n));
        assert.equal(first(), textOf(nth(n)));
        engine.delete(nth(n));
      }
      assert.ok(looks.mock.callCount() < 4_000, `${looks.mock.callCount()} looks`);
    });
  }
}

test("a scan that ends early does not pass over the deleted keys behind its end", () => {
  const file = new BlockFile(new TwinFiles(new TwinDisk(), () => {}).open(1), assert.ifError);
  const engine = new DurableEngine(file, true, () => {});
  file.load([[`${item(0)}`, item(0)] as const].values());
  for (let n = 1; n < 1_000; n += 1) engine.put(item(n), item(n));
  engine.beginKeeping();
  for (let n = 1; n < 1_000; n += 1) engine.delete(item(n));
  const looks = mock.method(Layer.prototype, "hasDeleted");
  assert.deepEqual(firstItems(engine, false), [0]);
  looks.mock.restore();
  assert.ok(looks.mock.callCount() < 5, `${looks.mock.callCount()} looks`);
});

for (const [where, layerBytesMax] of Object.entries({ "in memory": Infinity, "on disk": 9_000 })) {
  test(`Scans find the right keys among long stretches of deleted ones ${where}`, (t) => {
    const seed = 1;
    t.diagnostic(`seed ${seed}`);
    const random = new SeededRandom(seed);
    const engine = new BusyEngine(random, [], layerBytesMax);
    const kept = new Set<number>();
    for (let round = 0; round < 600; round += 1) {
      const from = random.below(400);
      const isPut = random.below(2) === 0;
      const to = from + (random.below(2) === 0 ? 1 : random.below(200));
      // Few writes go through the busy engine, whose saves would remove the deleted keys.
      const { put, delete: remove } = round % 20 === 0 ? engine : DurableEngine.prototype;
      for (let n = from; n < to; n += 1) {
        if (isPut) put.call(engine, item(n), item(n));
        else remove.call(engine, item(n));
        kept[isPut ? "add" : "delete"](n);
      }
      for (let scan = 0; scan < 10; scan += 1) {
        const start = 50 * random.below(10) + random.below(2);
        const end = start + 50 * random.below(8) + random.below(2);
        const inside = [...kept].filter((n) => start <= n && n < end).sort((a, b) => a - b);
        const reverse = random.below(2) === 0;
        const count = 1 + random.below(2) * random.below(200);
        const wanted = (reverse ? inside.reverse() : inside).slice(0, count);
        assert.deepEqual(firstItems(engine, reverse, count, start, end), wanted);
      }
    }
  });
}

const KEYS = Array.from({ length: 100 }, (_, n) => `key ${100 + n}`);

function keysIn(engine: DurableEngine, reverse = false): readonly string[] {
  const keys: string[] = [];
  const range = { start: bytesOf("key"), end: bytesOf("kez"), reverse };
  engine.scan(range, (key) => keys.push(textOf(key)) > 0);
  return reverse ? keys.reverse() : keys;
}

test("spilled deletions hide their own keys and no others", () => {
  for (const reverse of [false, true]) {
    const files = new TwinFiles(new TwinDisk(), (run) => run());
    const file = new BlockFile(files.open(1), assert.ifError);
    file.load(KEYS.map((key) => [key, bytesOf("")] as const).values());
    const engine = new DurableEngine(file, true, () => {}, spillingTo(files, 1));
    const left = reverse ? KEYS.slice(0, 50) : KEYS.slice(50);
    for (const key of KEYS) if (!left.includes(key)) engine.delete(bytesOf(key));
    // The second scan uses the gap that the first one has found.
    assert.deepEqual([keysIn(engine, reverse), keysIn(engine, reverse)], [left, left]);
  }
});

test("a temporary file is removed after its checkpoint, or with its engine", () => {
  const files = new TwinFiles(new TwinDisk(), (run) => run());
  const file = new BlockFile(files.open(1), assert.ifError);
  const engine = new DurableEngine(file, true, () => {}, spillingTo(files, 1_000));
  for (const key of KEYS) engine.put(bytesOf(key), bytesOf(""));
  const closed = engine.beginKeeping();
  engine.put(bytesOf("later"), Buffer.alloc(1_000));
  assert.deepEqual(files.numbers, [1, 2, 3]);
  engine.absorb(closed, LAST, () => false, assert.ifError);
  assert.deepEqual([files.numbers, keysIn(engine)], [[1, 3], KEYS]);
  engine.close();
  assert.deepEqual(files.numbers, [1]);
});

test("changes stay in memory while the disk is too full to spill them", (context) => {
  const files = new TwinFiles(new TwinDisk(), (run) => run());
  const file = new BlockFile(files.open(1), assert.ifError);
  const onFailed = context.mock.fn();
  const engine = new DurableEngine(file, true, () => {}, { ...spillingTo(files, 1_000), onFailed });
  const full = context.mock.method(BlockFile.prototype, "load", () => {
    throw new Error("ENOSPC");
  });
  for (const key of KEYS.slice(0, 50)) engine.put(bytesOf(key), bytesOf(""));
  assert.deepEqual([keysIn(engine), onFailed.mock.callCount()], [KEYS.slice(0, 50), 5]);
  full.mock.restore();
  for (const key of KEYS.slice(50)) engine.put(bytesOf(key), bytesOf(""));
  assert.deepEqual(keysIn(engine), KEYS);
  assert.equal(engine.beginKeeping()[0]?.byteCount, 0);
});

test("before the first save, a full disk ends the node only if the memory is full, too", (context) => {
  const value = Buffer.alloc(1024 * 1024, "v");
  const files = new TwinFiles(new TwinDisk(), (run) => run());
  const file = new BlockFile(files.open(1), assert.ifError);
  const onFailed = context.mock.fn();
  const spilling = { ...spillingTo(files, 6 * value.length), onFailed };
  const engine = new DurableEngine(file, false, () => {}, spilling);
  const put = (keys: string): void => {
    for (const key of keys) engine.put(bytesOf(key), value);
  };
  const fillDisk = () => context.mock.method(file, "load", () => assert.fail("no space"));
  const full = fillDisk();
  put("ab");
  assert.deepEqual(
    [onFailed.mock.callCount(), engine.get(bytesOf("a"))?.length],
    [1, value.length],
  );
  full.mock.restore();
  put("cd");
  assert.deepEqual([engine.unkeptMemoryBytes, file.get(bytesOf("a"))?.length], [0, value.length]);
  fillDisk();
  assert.throws(() => put("efghijklmnop"), /no space/u);
});

test("a broken invariant while spilling is not taken for a full disk", (context) => {
  const files = new TwinFiles(new TwinDisk(), (run) => run());
  const file = new BlockFile(files.open(1), assert.ifError);
  const engine = new DurableEngine(file, true, () => {}, {
    ...spillingTo(files, 1),
    onFailed() {},
  });
  context.mock.method(BlockFile.prototype, "load", () => {
    throw new InvariantError("a block fits into a page");
  });
  assert.throws(() => engine.put(bytesOf("key"), bytesOf("")), InvariantError);
});

test("A scan does not pass over spilled keys that were added and deleted", (context) => {
  const files = new TwinFiles(new TwinDisk(), (run) => run());
  const file = new BlockFile(files.open(1), assert.ifError);
  const engine = new DurableEngine(file, true, () => {}, spillingTo(files, 1));
  for (const key of KEYS) engine.put(bytesOf(key), bytesOf(""));
  for (const key of KEYS.slice(0, -1)) engine.delete(bytesOf(key));
  const looks = context.mock.method(SpilledLayer.prototype, "nextValue");
  assert.deepEqual([keysIn(engine), looks.mock.callCount()], [KEYS.slice(-1), 2]);
});

test("The pieces of a large value are not copied on their way into an engine", () => {
  const file = new BlockFile(new TwinFiles(new TwinDisk(), (run) => run()).open(1), () => {});
  const engine = new EngineSpaces(new DurableEngine(file, true, () => {})).open(0);
  const root = editedTree(undefined, { offset: 0, bytes: wholeOf(Buffer.alloc(100_000)) });
  const pieces = new StoredPieces(engine, undefined);
  const { bytes, from } = pieces.write(root, undefined, 1);
  const stored = pieces.rootAt(bytes, from);
  const firstPieceOf = (node: PieceNode, height = ROOT_HEIGHT): ArrayBufferLike =>
    height === 0 ? node.piece.buffer : firstPieceOf(node.children[0] ?? assert.fail(), height - 1);
  assert.ok(firstPieceOf(stored) === firstPieceOf(root));
  // An engine may reuse the memory of the pieces that it has returned.
  const copy = pieces.write(stored, undefined, 2);
  assert.ok(firstPieceOf(pieces.rootAt(copy.bytes, copy.from)) !== firstPieceOf(root));
});

test("The steps of a save grow with the writes since it began, up to a limit", () => {
  const stepsAfter = (mib: number): number => {
    const file = new BlockFile(new TwinFiles(new TwinDisk(), (run) => run()).open(1), () => {});
    const engine = new DurableEngine(file, true, () => {});
    for (let n = 0; n < 5_999; n += 1) engine.put(bytesOf(`key ${n}`), bytesOf("value"));
    const closed = engine.beginKeeping();
    const value = Buffer.alloc(1024 * 1024);
    for (let n = 0; n < mib; n += 1) engine.putImmutable(bytesOf("later"), value);
    let steps = 0;
    engine.absorb(closed, LAST, () => ++steps < 0, assert.ifError);
    return steps;
  };
  assert.deepEqual([0, 3, 8, 20, 100].map(stepsAfter), [30, 30, 10, 5, 5]);
});
