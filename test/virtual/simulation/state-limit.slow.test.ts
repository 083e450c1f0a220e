/** The limit of `--state-bytes-max`, which only a leader checks, in a simulated cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { fork } from "./environment/chance.ts";
import { Scene } from "./scene.ts";
import type { Intent } from "./workload/operation.ts";
import { encode } from "./workload/translation.ts";
import { NO_CONDITION } from "./workload/wishes.ts";

const STATE_BYTES_MAX = 32 * 1024;
const VALUE = "x".repeat(1_000);
/** The writes that each node gets at once. One round fits into the state, and two do not. */
const TOGETHER = 8;
/** An uncommitted write counts with the size of its command, and its record is a little larger. */
const UNCOUNTED_BYTES = 3 * TOGETHER * 100;
const PLAIN = { condition: NO_CONDITION, wantPrevious: false, stamp: undefined };

function put(key: string): Intent {
  return { kind: "put", key, value: VALUE, ...PLAIN };
}

/** Sends the writes at once, spread over the running nodes. Returns the distinct answers. */
function send(scene: Scene, intents: readonly Intent[]): readonly string[] {
  const { cluster } = scene;
  const { ledger } = cluster;
  const running = cluster.nodes.filter(({ process }) => process !== undefined);
  const answers: string[] = [];
  for (const [at, intent] of intents.entries()) {
    const node = running[at % running.length];
    assert.ok(node !== undefined);
    const attempt = ledger.begin(intent, ledger.seen);
    const command = encode(intent, attempt.id, fork(cluster.seed, `write ${attempt.id}`));
    cluster.submit(node, command, true, (outcome) => {
      ledger.told(attempt, outcome);
      answers.push(outcome.kind === "applied" ? "applied" : outcome.reason);
    });
  }
  scene.until("each write is answered", () => answers.length === intents.length);
  for (const { id, process } of running) {
    const bytes = process?.machine.watched.stateBytes ?? Number.NaN;
    assert.ok(bytes <= STATE_BYTES_MAX + UNCOUNTED_BYTES, `node ${id} holds ${bytes} bytes`);
  }
  return [...new Set(answers)].sort((one, other) => one.localeCompare(other));
}

function keysOf(round: string): readonly string[] {
  return Array.from({ length: 3 * TOGETHER }, (_, at) => `${round} ${at}`);
}

for (const mixesEngines of [false, true]) {
  const stores = mixesEngines ? "mixed engines" : "stores in memory";
  test(`No leader lets the state outgrow its limit, and deletes make room: ${stores}`, () => {
    const scene = new Scene(1, { stateBytesMax: STATE_BYTES_MAX, mixesEngines, flow: undefined });
    const { cluster } = scene;
    const isServed = (): boolean =>
      cluster.nodes.every(({ process }) => process?.replica.isCaughtUp !== false);
    scene.until("each node serves", isServed);
    assert.deepEqual(send(scene, keysOf("first").map(put)), ["applied"]);
    // Each of these writes fits alone, so the leader must count the uncommitted ones.
    assert.deepEqual(send(scene, keysOf("second").map(put)), ["applied", "over-quota"]);

    scene.leader.crash("everything");
    scene.until("another leader", () => cluster.leader !== undefined);
    scene.run(200);
    assert.ok(send(scene, keysOf("third").map(put)).includes("over-quota"));

    const deletes = keysOf("first").map((key): Intent => ({ kind: "delete", key, ...PLAIN }));
    assert.deepEqual(send(scene, deletes), ["applied"]);
    assert.deepEqual(send(scene, keysOf("last").slice(0, TOGETHER).map(put)), ["applied"]);
  });
}
