import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../../raft/index.ts";
import { FileSystemError } from "../../../../../storage/index.ts";
import type { CrashKeeps } from "../../../../../storage/testing/simulated-disk.ts";
import { SimulatedFileSystem } from "../../../../../storage/testing/simulated-file-system.ts";
import type { Engine } from "../engine.ts";
import { TwinDisk, TwinFiles } from "../testing/twin-files.ts";
import { BlockFile } from "./block-file.ts";
import type { DiskDone, DiskSpace } from "./disk-map.ts";
import { DurableEngines } from "./durable-engines.ts";
import { readChanges, saveKept } from "./kept-file.ts";
import { bytesOf, type Change, textOf } from "./layer.ts";

const WRITER = { clusterId: "test", nodeId: 1, incarnation: 1 };
const KEEPS: readonly CrashKeeps[] = ["everything", "nothing", "prefix", "subset"];
const EVERYTHING = { start: bytesOf(""), end: bytesOf("\xff"), reverse: false };
const SPILLING = { layerBytesMax: 1_000, onFailed: assert.ifError };
const MIB = 1024 * 1024;
const MOSTLY_FREE = { fileBytes: 90 * MIB, usedBytes: 30 * MIB, freeDiskBytes: () => 60 * MIB };

/** A machine on which one process runs after another. */
class Machine {
  readonly #random: SeededRandom;
  readonly #disk = new TwinDisk();
  #fileSystem = new SimulatedFileSystem();
  /** The operations that the current process is waiting for. */
  #due: (() => void)[] = [];
  #marks = 0;
  /** The reasons why kept states were not used since the last start. */
  readonly passedOver: string[] = [];

  constructor(random: SeededRandom) {
    this.#random = random;
  }

  start(): DurableEngines {
    const due: (() => void)[] = [];
    this.#due = due;
    for (const [number, file] of this.#disk.held) if (number % 2 === 0) file.space = MOSTLY_FREE;
    return new DurableEngines({
      fileSystem: this.#fileSystem,
      directory: "/engine",
      writer: WRITER,
      files: new TwinFiles(this.#disk, (run) => due.push(run)),
      mintMark: () => {
        this.#marks += 1;
        return `mark ${this.#marks}`;
      },
      onPassedOver: (reason) => this.passedOver.push(reason),
      fail: assert.ifError,
      spilling: SPILLING,
    });
  }

  /** Completes one operation in progress. */
  step(): void {
    if (this.#random.below(2) === 0) this.#due.shift()?.();
    else if (this.#fileSystem.completionsDue > 0) this.#fileSystem.deliver();
  }

  crash(soundCalls = 4): void {
    const keeps = KEEPS[this.#random.below(KEEPS.length)] ?? "nothing";
    if (keeps !== "everything") this.#disk.cutPower();
    // One call of the next process fails, so keeping a state fails and is tried again.
    const plan = { failAt: soundCalls + this.#random.below(40), errno: "ENOSPC" };
    this.#fileSystem = this.#fileSystem.restart(keeps, this.#random, plan);
  }
}

function contentOf(engine: Engine): string {
  const entries: string[] = [];
  engine.scan(EVERYTHING, (key, value) => entries.push(`${textOf(key)}=${textOf(value)}`) > 0);
  return entries.join(" ");
}

function describe(index: number) {
  const place = { group: 0, term: 1, index, time: 0, entryChecksum: 0 };
  const configuration = { members: [] };
  const metadata = { ...place, configuration, configurationIndex: 0 };
  return { metadata, summary: Buffer.of() };
}

/**
 * The number of starts without a kept state, because an earlier process could not record something.
 */
let unsure = 0;

/** Returns how often a process continued with the state that another one had kept. */
function live(seed: number, failures: Error[]): number {
  const random = new SeededRandom(seed);
  const machine = new Machine(random);
  /** The engine's content when it was kept, by index. */
  const kept = new Map<number, string>();
  let durable = 0;
  let resumed = 0;
  let index = 0;
  for (let life = 0; life < 12; life += 1) {
    machine.passedOver.length = 0;
    const engines = machine.start();
    const found = engines.found?.metadata.index ?? 0;
    // The failed call may be the one that would have recorded that a file was tried, or is
    // complete.
    const isUnsure = /ENOSPC|before all was read/u.test(machine.passedOver.join());
    if (isUnsure) unsure += 1;
    assert.ok(
      found >= durable || isUnsure,
      `seed ${seed}: kept ${durable}, found ${found}: ${machine.passedOver}`,
    );
    const before = engines.found === undefined ? undefined : engines.resume();
    const engine = before?.engine ?? engines.open();
    if (before !== undefined) {
      resumed += 1;
      assert.equal(contentOf(engine), kept.get(found), `seed ${seed}, life ${life}`);
      assert.equal(Buffer.concat(before.state).toString(), `state ${found}`);
    }
    durable = found;
    let isKeeping = false;
    for (let left = random.below(400); left > 0; left -= 1) {
      const key = bytesOf(`key ${random.below(30)}`);
      if (random.below(3) === 0) engine.delete(key);
      else engine.put(key, bytesOf(`value ${left}`));
      for (let steps = random.below(4); steps > 0; steps -= 1) machine.step();
      if (isKeeping || random.below(10) > 0) continue;
      index += 1;
      isKeeping = true;
      const now = index;
      kept.set(now, contentOf(engine));
      engines.keep(describe(now), [bytesOf(`state ${now}`)][Symbol.iterator](), (error) => {
        isKeeping = false;
        if (error === undefined) durable = now;
        else failures.push(error);
      });
    }
    machine.crash();
  }
  return resumed;
}

test("After a crash at any moment, an engine reopens with its saved state", () => {
  let resumed = 0;
  const failures: Error[] = [];
  for (let seed = 1; seed <= 40; seed += 1) resumed += live(seed, failures);
  assert.ok(resumed > 200, String(resumed));
  assert.ok(failures.length > 50, String(failures.length));
  assert.ok(unsure < resumed / 20, String(unsure));
});

test("a crash during a second checkpoint at one index leaves a state that matches its file", () => {
  for (let seed = 1; seed <= 60; seed += 1) {
    const machine = new Machine(new SeededRandom(seed));
    const engines = machine.start();
    const engine = engines.open();
    for (const steps of [1_000, seed]) {
      engine.put(bytesOf("key"), bytesOf(String(steps)));
      engines.keep(describe(1), [bytesOf(contentOf(engine))].values(), assert.ifError);
      for (let left = steps; left > 0; left -= 1) machine.step();
    }
    machine.crash(Number.POSITIVE_INFINITY);
    const after = machine.start().resume();
    assert.equal(contentOf(after.engine), Buffer.concat(after.state).toString(), `seed ${seed}`);
  }
});

test("a checkpoint counts its steps, and none while the disk hangs", () => {
  const machine = new Machine(new SeededRandom(1));
  const engines = machine.start();
  const engine = engines.open();
  for (let n = 0; n < 3_000; n += 1) engine.put(bytesOf(`key ${n}`), bytesOf("value"));
  engines.keep(describe(1), [].values(), assert.ifError);
  assert.equal(engines.steps, 0);
  for (let left = 1_000; left > 0; left -= 1) machine.step();
  assert.ok(engines.steps > 10, String(engines.steps));
});

/** A series of starts on one machine, with their messages. */
class Starts {
  readonly disk = new TwinDisk();
  readonly fileSystem = new SimulatedFileSystem();
  readonly said: string[] = [];
  #count = 0;

  /** `isRead` decides whether the whole file is read before it is used. */
  next({ isRead = true, runs = true } = {}): DurableEngines {
    this.#count += 1;
    const mark = `mark ${this.#count}`;
    return new DurableEngines({
      fileSystem: this.fileSystem,
      directory: "/engine",
      writer: WRITER,
      files: new TwinFiles(this.disk, (run) => (runs ? run() : undefined)),
      mintMark: () => mark,
      spilling: SPILLING,
      ...(isRead ? {} : { blocksAtStart: 1 }),
      onPassedOver: (reason) => this.said.push(reason),
      onShrunk: (_bytes, error) => this.said.push(String(error ?? "shrunk")),
      fail: (error) => this.said.push(`the process ends: ${error.message}`),
    });
  }

  /** Starts a process that keeps this many entries and is killed. */
  keep(count: number): void {
    const engines = this.next();
    const engine = engines.open();
    for (let n = 0; n < count; n += 1) engine.put(keyOf(n), bytesOf(`value ${n}`));
    engines.keep(describe(1), [][Symbol.iterator](), assert.ifError);
    this.fileSystem.run();
  }

  setSpace(space: DiskSpace): void {
    for (const file of this.disk.held.values()) file.space = space;
  }
}

function keyOf(n: number): Uint8Array {
  return bytesOf(`key ${String(n).padStart(4, "0")}`);
}

test("A saved state is not used if its file is missing or was replaced", () => {
  const starts = new Starts();
  starts.keep(1);
  starts.disk.held.clear();
  assert.equal(starts.next().found, undefined);
  assert.deepEqual(starts.said, ["a part of it is missing or damaged"]);
});

test("A file is not used again if its process died before verifying it", () => {
  const starts = new Starts();
  starts.keep(500);
  // None of its background work completes.
  starts.next({ isRead: false, runs: false }).resume();
  assert.equal(starts.next().found, undefined);
  assert.match(starts.said.join(), /ended before all was read/u);
});

test("A file is used again after a process that verified it or stopped cleanly", () => {
  const starts = new Starts();
  starts.keep(500);
  starts.next().resume();
  starts.next({ isRead: false }).resume();
  const stopped = starts.next({ isRead: false, runs: false });
  stopped.resume();
  stopped.close(() => {});
  assert.ok(starts.next().found);
  assert.deepEqual(starts.said, []);
});

test("Damage in a file ends the process, and the next start does not use the file", () => {
  const starts = new Starts();
  starts.keep(500);
  const { engine } = starts.next({ isRead: false, runs: false }).resume();
  const random = new SeededRandom(5);
  for (let flips = 30; flips > 0; flips -= 1) starts.disk.rot((limit) => random.below(limit));
  assert.throws(() => contentOf(engine), { name: "RottenFileError" });
  assert.match(starts.said.join(), /^the process ends: a block is/u);
  assert.equal(starts.next().found, undefined);
});

test("A process that may have wrong data leaves no saved state", () => {
  const starts = new Starts();
  starts.keep(5);
  const engines = starts.next();
  engines.resume();
  engines.distrust();
  assert.equal(starts.next().found, undefined);
});

test("a list of changes is written in short steps, unless it must hurry", () => {
  const mostPerStep = (isHurried: boolean): number => {
    const fileSystem = new SimulatedFileSystem();
    fileSystem.makeDirectorySync("/engine");
    let taken = 0;
    let most = 0;
    function* changes(): IterableIterator<Change> {
      for (; taken < 20_000; taken += 1) yield [`key ${taken}`, Buffer.of(1)];
    }
    const list = { description: describe(1), mark: "", state: [].values(), changes: changes() };
    const file = { fileSystem, directory: "/engine", name: "list" };
    saveKept(file, WRITER, { ...list, mustHurry: () => isHurried }, () => false, assert.ifError);
    for (let before = 0; fileSystem.completionsDue > 0; before = taken) {
      fileSystem.deliver();
      most = Math.max(most, taken - before);
    }
    return most;
  };
  assert.deepEqual([mostPerStep(false), mostPerStep(true)], [2_000, 20_000]);
});

test("a start reads a long list of changes in portions", () => {
  const fileSystem = new SimulatedFileSystem();
  fileSystem.makeDirectorySync("/engine");
  const changes = Array.from({ length: 50 }, (_, n): Change => [`${n}`, Buffer.alloc(100_000, n)]);
  const list = { description: describe(1), mark: "", state: [].values(), changes };
  const file = { fileSystem, directory: "/engine", name: "list" };
  saveKept(file, WRITER, { ...list, mustHurry: () => false }, () => false, assert.ifError);
  fileSystem.run();
  const portions: (readonly Change[])[] = [];
  readChanges(file, (portion) => portions.push(portion));
  assert.equal(portions.length, 3);
  assert.deepEqual(portions.flat(), changes);
});

test("a start removes the temporary files of a process that was killed", () => {
  const starts = new Starts();
  starts.keep(1);
  starts.next().resume().engine.put(keyOf(1), Buffer.alloc(SPILLING.layerBytesMax));
  assert.equal(starts.disk.held.size, 2);
  assert.equal(contentOf(starts.next().resume().engine), "key 0000=value 0");
  assert.equal(starts.disk.held.size, 1);
});

test("A clean stop removes the temporary files, and keeps the saved state", () => {
  const starts = new Starts();
  starts.keep(1);
  const engines = starts.next();
  const { engine } = engines.resume();
  engine.put(keyOf(1), Buffer.alloc(SPILLING.layerBytesMax));
  assert.equal(starts.disk.held.size, 2);
  engines.close(() => {});
  assert.equal(starts.disk.held.size, 1);
  assert.equal(contentOf(starts.next().resume().engine), "key 0000=value 0");
});

test("The changes of failed checkpoints leave the memory, and a later checkpoint has them", (context) => {
  const starts = new Starts();
  const engines = starts.next();
  const engine = engines.open();
  const errors: unknown[] = [];
  const keep = (index: number): void => {
    engines.keep(describe(index), [].values(), (error) => errors.push(error?.message));
    engine.put(keyOf(index), bytesOf("during the checkpoint"));
    starts.fileSystem.run();
  };
  keep(1);
  const failing = context.mock.method(
    starts.fileSystem,
    "open",
    (path: string, _: unknown, done: (error: Error) => void) =>
      done(new FileSystemError("open", path, "EIO")),
  );
  for (let index = 2; index <= 100; index += 1) {
    keep(index);
    assert.ok(engines.unkeptMemoryBytes <= 2 * SPILLING.layerBytesMax, `attempt ${index}`);
  }
  assert.equal(errors.filter(Boolean).length, 99);
  assert.equal(starts.disk.held.size, 2, "all attempts share one temporary file");
  failing.mock.restore();
  const content = contentOf(engine);
  keep(101);
  assert.deepEqual([errors.at(-1), starts.disk.held.size], [undefined, 1]);
  assert.equal(contentOf(starts.next().resume().engine), content);
  assert.equal(content.split(" key").length, 100);
});

test("A second checkpoint at one index saves what was removed since the first", () => {
  const starts = new Starts();
  starts.keep(2);
  const engines = starts.next();
  engines.resume().engine.delete(keyOf(1));
  engines.keep(describe(1), [].values(), assert.ifError);
  starts.fileSystem.run();
  assert.equal(contentOf(starts.next().resume().engine), "key 0000=value 0");
});

test("A start replaces a file that is mostly free, if that gains much and a copy has room", () => {
  for (const [space, said] of [
    [{}, "shrunk"],
    [{ fileBytes: 89 * MIB }, ""],
    [{ fileBytes: 16 * MIB, usedBytes: MIB }, ""],
    [{ freeDiskBytes: () => 59 * MIB }, "Error: a copy needs 62914560 free bytes"],
  ] as const) {
    const starts = new Starts();
    starts.keep(500);
    const content = contentOf(starts.next().resume().engine);
    starts.setSpace({ ...MOSTLY_FREE, ...space });
    assert.equal(contentOf(starts.next().resume().engine), content);
    assert.equal(starts.said.join(), said);
    assert.deepEqual([...starts.disk.held.keys()], [said === "shrunk" ? 2 : 1]);
    starts.disk.cutPower();
    assert.equal(contentOf(starts.next().resume().engine), content);
  }
});

test("A start needs its own file, but a smaller copy and a spill are optional", (context) => {
  const starts = new Starts();
  starts.keep(1);
  starts.setSpace(MOSTLY_FREE);
  const open = context.mock.method(TwinFiles.prototype, "open");
  starts.next().resume().engine.put(keyOf(1), Buffer.alloc(SPILLING.layerBytesMax));
  const calls = open.mock.calls.map((call) => call.arguments);
  assert.deepEqual(calls, [[1], [2, "optional"], [3, "optional"]]);
});

test("A copy that fills the disk is removed, and the start uses the old file", (context) => {
  const starts = new Starts();
  starts.keep(1);
  starts.setSpace(MOSTLY_FREE);
  context.mock.method(BlockFile.prototype, "absorbSync", () => {
    throw new Error("ENOSPC");
  });
  assert.equal(contentOf(starts.next().resume().engine), "key 0000=value 0");
  assert.deepEqual([starts.said, [...starts.disk.held.keys()]], [["Error: ENOSPC"], [1]]);
});

test("After a kill between a copy and the removal of the old file, a start uses the copy", (context) => {
  const starts = new Starts();
  starts.keep(1);
  starts.setSpace(MOSTLY_FREE);
  context.mock.method(TwinFiles.prototype, "remove", () => assert.fail("killed"), { times: 1 });
  assert.throws(() => starts.next(), /killed/u);
  assert.equal(contentOf(starts.next().resume().engine), "key 0000=value 0");
  assert.deepEqual([starts.said, [...starts.disk.held.keys()]], [["shrunk"], [2]]);
});

test("Damage is not copied to a smaller file", () => {
  const starts = new Starts();
  starts.keep(500);
  starts.setSpace(MOSTLY_FREE);
  starts.disk.rot((limit) => limit >> 1);
  assert.equal(starts.next({ isRead: false }).found, undefined);
  assert.match(starts.said.join(), /^its file cannot be used: a block is/u);
  assert.equal(starts.disk.held.size, 0);
});

test("A failed fsync of a new file ends the process, but a failure to open it does not", (context) => {
  for (const [syscall, said, files] of [
    ["fdatasync", ["the process ends: EIO"], 0],
    ["open", [], 1],
  ] as const) {
    const starts = new Starts();
    const error = Object.assign(new Error("EIO"), { syscall });
    context.mock.method(BlockFile.prototype, "flush", (done: DiskDone) => done(error), {
      times: 1,
    });
    const engines = starts.next();
    engines.open();
    const told: unknown[] = [];
    engines.keep(describe(1), [][Symbol.iterator](), (result) => told.push(result));
    assert.deepEqual([told, starts.said, starts.disk.held.size], [[error], said, files]);
  }
});
