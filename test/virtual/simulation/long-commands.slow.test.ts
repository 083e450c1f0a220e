/** Long commands without other faults, and with the one fault that each test is about. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { lastPartIn } from "../../../server/kv/5-machine/staging.ts";
import { FEATURE_LEVEL_MAX } from "../../../server/kv/index.ts";
import type { ReadOutcome } from "../../../server/replica/outcome.ts";
import { fork } from "./environment/chance.ts";
import type { SimulatedNode } from "./node/node.ts";
import { Scene } from "./scene.ts";
import { drawShape, type Shape } from "./shape.ts";
import { LargeClient } from "./workload/large-client.ts";
import type { Intent } from "./workload/operation.ts";
import { encode } from "./workload/translation.ts";

const READ = { consistency: "linearizable", minRevision: 0, forward: true } as const;
/** Longer than the timeout of requests, and than the lease. */
const WORK_MS = 1_500;
const TTL_MS = 1_000;
const LOST = { isLost: true, delayMs: 0 };

function longScene(seed: number, changes: Partial<Shape> = {}): Scene {
  const { timing } = drawShape(seed);
  const scene = new Scene(seed, {
    timing: { ...timing, tickMs: 25, requestTimeoutMs: 800, leaseDriftBound: undefined },
    long: { largeBytes: 4_096, partBytes: 1_024, workMs: WORK_MS },
    ...changes,
  });
  scene.until("all nodes have the level", () =>
    scene.cluster.nodes.every(({ process }) => process?.machine.featureLevel === FEATURE_LEVEL_MAX),
  );
  return scene;
}

/** The returned list gets the kind of the result, or the reason why there is none. */
function send({ cluster }: Scene, node: SimulatedNode, intent: Intent): readonly string[] {
  const attempt = cluster.ledger.begin(intent, cluster.ledger.seen);
  const outcomes: string[] = [];
  const command = encode(intent, attempt.id, fork(cluster.seed, "writes"));
  cluster.submit(node, command, true, (outcome) => {
    cluster.ledger.told(attempt, outcome);
    outcomes.push(outcome.kind === "applied" ? outcome.result.kind : outcome.reason);
  });
  return outcomes;
}

function write(scene: Scene, node: SimulatedNode, intent: Intent): string | undefined {
  const outcomes = send(scene, node, intent);
  scene.until("the write is answered", () => outcomes.length > 0);
  return outcomes[0];
}

function read({ cluster }: Scene, node: SimulatedNode): readonly ReadOutcome[] {
  const outcomes: ReadOutcome[] = [];
  cluster.read(node, READ, (outcome) => outcomes.push(outcome));
  return outcomes;
}

for (const [seed, nodes] of [
  [1, 1],
  [2, 3],
  [3, 5],
] as const) {
  test(`long work on ${nodes} nodes costs no election, timeout or lease (seed ${seed})`, () => {
    const scene = longScene(seed, { nodes });
    const { cluster, leader } = scene;
    const { tally, ledger } = cluster;
    const { terms } = ledger;
    const node = cluster.nodes.find((other) => other !== leader) ?? leader;
    const grant = { kind: "grant", lease: 7, ttlMs: TTL_MS } as const;
    write(scene, node, { kind: "lease", request: grant });
    const client = new LargeClient(1, cluster);
    const reads: (readonly ReadOutcome[])[] = [];
    const renewals: (readonly string[])[] = [];
    while (tally.of("long entry") < 12 * nodes || tally.of("long script") < 2) {
      reads.push(read(scene, node));
      renewals.push(send(scene, node, { kind: "lease", request: { kind: "renew", lease: 7 } }));
      scene.run(TTL_MS / 4);
    }
    client.stop();
    scene.until("all are answered", () =>
      [...reads, ...renewals].every(({ length }) => length > 0),
    );
    assert.deepEqual([...new Set(renewals.flat())], ["lease"]);
    assert.deepEqual([...new Set(reads.flat().map(({ kind }) => kind))], ["granted"]);
    assert.doesNotMatch(tally.report(), /large command unknown/);
    assert.equal(ledger.terms, terms);
  });
}

for (const leaseDriftBound of [undefined, 0.1]) {
  const what = leaseDriftBound === undefined ? "confirms no read" : "extends no leader's lease";
  test(`a vouch keeps a leader in office, but ${what}`, () => {
    const scene = longScene(4, { timing: { ...drawShape(4).timing, leaseDriftBound } });
    const { cluster, leader } = scene;
    for (const { process } of cluster.nodes.filter((node) => node !== leader)) {
      process?.clock.deliver(() => process.clock.workLong(2_000));
    }
    scene.run(1_000);
    const outcomes = read(scene, leader);
    scene.run(500);
    assert.ok(leader.isLeader);
    assert.deepEqual(outcomes, []);
  });
}

for (const [origin, knows, reason] of [
  ["leader", "no outcome", "timeout"],
  ["follower", "the result", "run"],
] as const) {
  test(`A ${origin} knows ${knows} if the leader is cut off behind the last part`, () => {
    const timing = { ...drawShape(6).timing, requestTimeoutMs: 2_000 };
    const long = { largeBytes: 1_024, partBytes: 512, workMs: 0 };
    const scene = longScene(6, { timing, long });
    const { cluster, leader } = scene;
    let isCut = false;
    cluster.network.conduct = (message) => {
      const { from, to } = message.kind === "raft" ? message.envelope : message;
      if (isCut && [from, to].includes(leader.id)) return LOST;
      const body = message.kind === "raft" ? message.envelope.message : undefined;
      if (body?.kind === "append-entries" && body.entries.some(lastPartIn)) {
        cluster.scheduler.after(0, () => {
          isCut = true;
        });
      }
      return undefined;
    };
    const node = cluster.nodes.find((one) => (one === leader) === (origin === "leader")) ?? leader;
    const values = ["x".repeat(2_000)];
    const push = { kind: "push", key: "list", end: "last", values, onlyExisting: false } as const;
    const intent = { kind: "run", run: [{ kind: "operation", operation: push }] } as const;
    assert.equal(write(scene, node, intent), reason);
    const { reader } = scene.leader.process?.machine ?? assert.fail();
    assert.equal(reader.withCollections.get("list")?.collection?.length, 1);
  });
}

test("the parts of a command that the leader gives up do not stay in the state", () => {
  const flow = { appendBytesMax: 4_096, inflightMessagesMax: 2, inflightBytesMax: 8_192 };
  const scene = longScene(5, {
    flow: { ...flow, uncommittedBytesMax: 2_048 },
    long: { largeBytes: 4_096, partBytes: 1_024, workMs: 0 },
  });
  const { tally, ledger } = scene.cluster;
  const { terms } = ledger;
  const client = new LargeClient(1, scene.cluster);
  scene.until("a command is given up", () => tally.of("large command not-applied: log-full") > 0);
  client.stop();
  scene.until("parts are staged", () => ledger.staging.hasParts);
  scene.until("the parts are dropped", () => !ledger.staging.hasParts);
  assert.equal(ledger.terms, terms);
});
