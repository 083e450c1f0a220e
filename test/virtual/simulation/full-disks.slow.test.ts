import assert from "node:assert/strict";
import { test } from "node:test";
import { fork } from "./environment/chance.ts";
import { Scene } from "./scene.ts";
import { drawShape } from "./shape.ts";
import { BareClient } from "./workload/bare-client.ts";
import { encode } from "./workload/translation.ts";
import { NO_CONDITION } from "./workload/wishes.ts";

const SEEDS = 10;
const POLITE = { duplicate: 0, badSequence: 0 };
const READ = { consistency: "linearizable", minRevision: 0, forward: true } as const;
/**
 * The maximum number of terms: two nodes may need elections, and each gives up its leadership once.
 */
const TERMS_MAX = 4;
/** More entries than fit in a log file. */
const TOGETHER = 30;

/** Creates a cluster with small log files, and without snapshots that would free space. */
function fullScene(seed: number, tickMs: number): Scene {
  const { timing, snapshots } = drawShape(seed);
  const scene = new Scene(seed, {
    timing: { ...timing, tickMs, leaseDriftBound: undefined },
    snapshots: { ...snapshots, everyEntries: 1_000_000 },
    storage: { segmentBytes: [64 * 1024], batchBytesMax: 64 * 1024 },
    thinkMs: 10,
    valueBytesMax: 3 * 1024,
  });
  for (const { drive } of scene.cluster.nodes) drive.isFull = true;
  return scene;
}

function assertReads(scene: Scene): void {
  const { cluster } = scene;
  const granted = new Set<number>();
  for (const node of cluster.nodes) {
    cluster.read(node, READ, ({ kind }) => {
      if (kind === "granted") granted.add(node.id);
    });
  }
  scene.until("each node reads", () => granted.size === cluster.nodes.length);
}

/** All disks are full at once, and elections use up the remaining space of the logs. */
test("while all disks are full, leadership comes to rest and reads go on", () => {
  for (const tickMs of [10, 50]) {
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const scene = fullScene(seed, tickMs);
      const { cluster } = scene;
      const termOf = () => scene.leader.process?.replica.raft.term ?? 0;
      const before = termOf();
      const client = new BareClient(1, cluster, POLITE, { lists: 0, store: 0, collections: 0 });
      scene.until("a write is refused", () => cluster.tally.of("refused: disk-full") > 0);
      client.stop();
      scene.run(3_000);
      const terms = termOf() - before;
      assert.ok(terms <= TERMS_MAX, `seed ${seed}, ticks of ${tickMs} ms: ${terms} terms`);
      assertReads(scene);
    }
  }
});

test("writes that come together do not take the space that elections need", () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const scene = fullScene(seed, 10);
    const { cluster } = scene;
    const client = new BareClient(1, cluster, POLITE, { lists: 0, store: 0, collections: 0 });
    const starved = () => cluster.tally.of("allocation-failed") === cluster.nodes.length;
    scene.until("no log can get another file", starved);
    client.stop();
    const { process } = scene.leader;
    assert.ok(process !== undefined);
    const answers: string[] = [];
    process.clock.deliver(() => {
      for (let count = 1; count <= TOGETHER; count += 1) {
        const value = "x".repeat(3_000);
        const rest = { condition: NO_CONDITION, wantPrevious: false, stamp: undefined };
        const intent = { kind: "put", key: `key ${count}`, value, ...rest } as const;
        const attempt = cluster.ledger.begin(intent, cluster.ledger.seen);
        const command = encode(intent, attempt.id, fork(seed, `write ${count}`));
        process.replica.submit({ command, forward: true }, (outcome) => {
          cluster.ledger.told(attempt, outcome);
          answers.push(outcome.kind === "applied" ? "applied" : outcome.reason);
        });
      }
    });
    scene.until("each is answered", () => answers.length === TOGETHER);
    assert.ok(answers.includes("disk-full"));
    assertReads(scene);
  }
});
