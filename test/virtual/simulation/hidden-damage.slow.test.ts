/**
 * Damage in the files that a start from a memory image or from a checkpoint does not read. The
 * saved state is only a cache, so the node must replace those files before the cache is gone.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { PAGE_BYTES } from "../../../storage/log/sector.ts";
import { fork } from "./environment/chance.ts";
import { DIRECTORY, type Drive } from "./environment/drive.ts";
import { filesOf } from "./faults/disk-damage.ts";
import type { SimulatedNode } from "./node/node.ts";
import { Scene } from "./scene.ts";
import { drawShape } from "./shape.ts";
import { encode } from "./workload/translation.ts";
import { NO_CONDITION } from "./workload/wishes.ts";

const SEED = 1;
const WRITES = 12;
const FOUND = "damage-found";

type Harm = (drive: Drive) => string;

function oldest(drive: Drive, prefix: string, suffix: string) {
  return filesOf(drive, prefix, suffix)[0] ?? assert.fail(`no file ends in ${suffix}`);
}

const flipInLog: Harm = (drive) => {
  const { name, file } = oldest(drive, "wal-", ".log");
  file.flipBit(8 * (PAGE_BYTES + 100));
  return name;
};

function lose(prefix: string, suffix: string): Harm {
  return (drive) => {
    const { name } = oldest(drive, prefix, suffix);
    drive.directory(DIRECTORY).lose(name);
    return name;
  };
}

/** A cluster with small segments, which takes no snapshot by itself. */
class Story extends Scene {
  readonly node: SimulatedNode;
  readonly #keys: string[] = [];

  /** With engines, the node of the story is one that has the disk engine. */
  constructor(nodes = 1, mixesEngines = false) {
    const snapshots = { ...drawShape(SEED).snapshots, everyEntries: 1e6, retainedEntries: 1e6 };
    const storage = { segmentBytes: [16 * 1024], batchBytesMax: 2 * 1024 };
    super(SEED, { nodes, mixesEngines, snapshots, storage, hasImages: true, flow: undefined });
    this.node = mixesEngines ? (this.cluster.nodes[1] ?? assert.fail()) : this.leader;
    this.write(WRITES);
  }

  get integrity(): string | undefined {
    return this.node.process?.storage.integrity;
  }

  get hasImage(): boolean {
    return this.node.drive.directory(DIRECTORY).names.has("image");
  }

  write(count: number, valueBytes = 500): void {
    const { cluster } = this;
    for (let left = count; left > 0; left -= 1) {
      const key = `key ${this.#keys.length}`;
      const rest = { condition: NO_CONDITION, wantPrevious: false, stamp: undefined };
      const intent = { kind: "put", key, value: "x".repeat(valueBytes), ...rest } as const;
      const attempt = cluster.ledger.begin(intent, cluster.ledger.seen);
      this.until("a leader serves", () => cluster.leader?.process?.replica.isCaughtUp === true);
      cluster.submit(this.leader, encode(intent, attempt.id, fork(SEED, key)), true, (outcome) => {
        cluster.ledger.told(attempt, outcome);
        if (outcome.kind === "applied") this.#keys.push(key);
      });
      this.until("a write is applied", () => this.#keys.includes(key));
    }
  }

  stop(): void {
    this.node.stop(Number.MAX_SAFE_INTEGER);
    this.until("the node has stopped", () => this.node.process === undefined);
  }

  /** Returns as soon as the process runs, before it has checked anything. */
  start(): void {
    this.node.start();
    for (let steps = 0; steps < 100 && this.node.process === undefined; steps += 1) this.run(0.01);
    assert.ok(this.node.process !== undefined, "the node starts");
  }

  restartWith(harm: Harm): void {
    this.stop();
    this.node.faults.damage(harm);
    this.start();
    assert.notEqual(this.node.process?.storage.aheadOfSnapshot, undefined, "a saved state is used");
  }

  untilIntact(): void {
    this.until("the files are intact", () => this.integrity === "intact");
  }

  /** Starts without the saved state, as after an upgrade, and looks for every write. */
  assertWhole(): void {
    const { node, cluster } = this;
    node.crash("nothing");
    node.faults.ignoreSavedState();
    this.start();
    assert.equal(node.process?.storage.aheadOfSnapshot, undefined);
    this.until("the node serves", () => node.process?.replica.isCaughtUp === true);
    const reader = node.process?.machine.reader;
    const lost = this.#keys.filter((key) => reader?.get(key) === undefined);
    assert.deepEqual(lost, []);
    assert.equal(cluster.tally.of("start refused by damage, alone"), 0);
  }
}

test("Intact files are checked, and the image is then removed without a snapshot", () => {
  const story = new Story();
  story.stop();
  story.start();
  assert.deepEqual([story.integrity, story.hasImage], ["unchecked", true]);
  story.until("the image is removed", () => !story.hasImage);
  const { tally } = story.cluster;
  assert.deepEqual(
    [story.integrity, tally.of(FOUND), tally.of("snapshot saved")],
    ["intact", 0, 0],
  );
});

for (const [what, harm] of [
  ["a flipped bit in the log", flipInLog],
  ["a missing segment", lose("wal-", ".log")],
] as const) {
  test(`A single node without clients replaces ${what} behind its image at once`, () => {
    const story = new Story();
    story.restartWith(harm);
    story.run(1_000);
    assert.deepEqual([story.integrity, story.cluster.tally.of(FOUND)], ["intact", 1]);
    // These writes need further segments, for which a damaged file must not be reused.
    story.write(WRITES);
    story.assertWhole();
  });
}

const flipInSnapshot: Harm = (drive) => {
  const { name, file } = oldest(drive, "snapshot-", ".snap");
  file.flipBit(8 * (file.current.length - 100));
  return name;
};

for (const [what, harm] of [
  ["a damaged snapshot", flipInSnapshot],
  ["a missing snapshot", lose("snapshot-", ".snap")],
] as const) {
  test(`A single node replaces ${what} behind its image`, () => {
    const story = new Story();
    // A start reads the beginning of a snapshot, and so all of a small one.
    story.write(WRITES, 8_000);
    // The replacement of other damage leaves a snapshot, and a log that needs it.
    story.restartWith(flipInLog);
    story.untilIntact();
    story.write(WRITES);
    story.restartWith(harm);
    story.untilIntact();
    assert.equal(story.cluster.tally.of(FOUND), 2);
    story.assertWhole();
  });
}

test("A stop right after the start finishes the check and the replacement", () => {
  const story = new Story();
  story.node.drive.latencyMsMax = 20;
  story.restartWith(flipInLog);
  story.stop();
  story.assertWhole();
});

test("The deadlines of a stop pause while a slow disk writes the replacement", () => {
  const story = new Story();
  const { node, cluster } = story;
  story.restartWith(flipInLog);
  story.until("the damage is found", () => story.integrity === "damaged");
  const replica = node.process?.replica ?? assert.fail();
  node.drive.hungUntilMs = cluster.scheduler.nowMs + 4_000;
  story.stop();
  assert.ok(replica.stopPausedMs > 3_000, `${replica.stopPausedMs} ms`);
  story.assertWhole();
});

test("A crash in any call of the replacement loses nothing, and the next start goes on", () => {
  let deaths = 0;
  for (let calls = 1; calls === deaths + 1; calls += 1) {
    const story = new Story();
    const { drive } = story.node;
    story.restartWith(flipInLog);
    drive.dieAfter(calls, calls % 2 === 0 ? "nothing" : "everything");
    story.untilIntact();
    drive.dieAfter(0, "everything");
    deaths += story.cluster.tally.of("death in a call");
    story.assertWhole();
  }
  assert.ok(deaths > 10, `${deaths} calls`);
});

test("On a full disk the image stays, and the damage is replaced once there is space", () => {
  const story = new Story();
  const { drive } = story.node;
  story.restartWith(flipInLog);
  drive.isFull = true;
  story.run(1_000);
  assert.deepEqual([story.integrity, story.hasImage], ["damaged", true]);
  story.stop();
  assert.equal(story.cluster.tally.of("stopped with damage"), 1);
  drive.isFull = false;
  story.start();
  drive.isFull = true;
  story.run(1_000);
  assert.equal(story.integrity, "damaged");
  drive.isFull = false;
  story.untilIntact();
  story.assertWhole();
});

test("A leader with damage behind its image gives a lagging follower a snapshot", () => {
  const story = new Story(3);
  const { cluster, node } = story;
  const [late, other] = cluster.nodes.filter((one) => one !== node);
  assert.ok(late !== undefined && other !== undefined);
  late.crash("everything");
  story.write(WRITES);
  other.crash("everything");
  story.restartWith((drive) => {
    const { name, file } = filesOf(drive, "wal-", ".log").at(-5) ?? assert.fail();
    file.flipBit(8 * (PAGE_BYTES + 3 * 512 - 100));
    return name;
  });
  late.start();
  story.write(1);
  assert.equal(story.leader, node);
  assert.deepEqual([cluster.tally.of(FOUND), cluster.tally.of("snapshot installed")], [1, 1]);
  story.assertWhole();
});

test("Damage behind a checkpoint of the disk engine is replaced, also by a stop", () => {
  const story = new Story(3, true);
  // Without many writes, a checkpoint is due after half a minute.
  story.run(30_000);
  story.write(1);
  story.until("a checkpoint", () => story.cluster.tally.of("state kept") > 0);
  story.restartWith(flipInLog);
  story.stop();
  assert.equal(story.cluster.tally.of(FOUND), 1);
  story.assertWhole();
});
