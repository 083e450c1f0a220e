/**
 * Expiring fields in situations that the seeds do not reach: very many requests on one node, more
 * due fields than an entry removes, and an idle cluster.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeCommands } from "../../../raft/index.ts";
import { SESSION_LIMITS } from "../../../server/kv/3-execution/sessions/sessions.ts";
import { type KvResult, KvStateMachine, type Operation } from "../../../server/kv/index.ts";
import { LEVEL_12 } from "../../../server/kv/testing/levels.ts";
import type { Reply } from "../../judges/redis/reply.ts";
import { requireFields } from "./checks/held-fields.ts";
import { chance, fork } from "./environment/chance.ts";
import { Scene } from "./scene.ts";
import { isSameResult } from "./specification/same.ts";
import { Specification } from "./specification/specification.ts";
import { FieldWishes } from "./workload/field-wishes.ts";
import { type Intent, jsonOf } from "./workload/operation.ts";
import { Line } from "./workload/redis-line.ts";
import { encode } from "./workload/translation.ts";

const REQUESTS = 1_500;
const PLACE = { group: 0, term: 1 };
const ANY_READ = intentOf({ kind: "get", key: "any" });

/** A state machine beside the specification. They must agree after every entry. */
class Pair {
  readonly machine = new KvStateMachine({ sessionLimits: SESSION_LIMITS });
  readonly specification = new Specification(SESSION_LIMITS);
  readonly #random = fork(1, "encoding");
  #index = 1;
  time = 1_000;

  constructor() {
    const raise = { type: "feature-level", index: 1, time: this.time, level: LEVEL_12 } as const;
    this.machine.apply([{ ...PLACE, ...raise }], () => {});
  }

  apply(intent: Intent): void {
    const { machine, specification, time } = this;
    this.#index += 1;
    const data = encodeCommands([encode(intent, this.#index, this.#random)], time);
    const answers: KvResult[] = [];
    const entry = { ...PLACE, type: "command", index: this.#index, time, data } as const;
    machine.apply([entry], (_entry, _ordinal, result) => answers.push(result));
    const answer = answers[0] ?? assert.fail("a command is answered");
    const moment = { time, wallMs: time, level: LEVEL_12 };
    specification.begin(moment);
    const expected = specification.execute(intent, moment, answer);
    const said = `${this.#index}: ${jsonOf(intent)} is answered ${jsonOf(answer)}`;
    assert.ok(isSameResult(expected, answer), `${said}, right is ${jsonOf(expected)}`);
    assert.equal(machine.revision, specification.revision, said);
    requireFields(1, machine.reader, specification.hashes);
    if (answer.kind === "refused") specification.fieldTally.count(answer.reason);
  }
}

function intentOf(operation: Operation<string>): Intent {
  return { kind: "operation", operation, stamp: undefined };
}

function expiringHash(key: string, length: number, ttlMs: number): Intent {
  const fields = Array.from({ length }, (_, at) => {
    return { name: `${at}`, value: "", expiry: { kind: "ttl", ttlMs: ttlMs + (at % 3) } as const };
  });
  return intentOf({ kind: "set-fields", key, when: "always", replaces: false, fields });
}

/** Sends a pipeline to the Redis port of the leader. */
function ask(scene: Scene, ...commands: readonly string[]): readonly Reply[] {
  const { cluster, leader } = scene;
  const process = leader.process ?? assert.fail("a leader runs");
  const line = new Line(cluster, fork(cluster.seed, "line"), process, () => {});
  const replies: Reply[] = [];
  const judge = (reply: Reply): void => void replies.push(reply);
  line.send(commands.map((text) => ({ words: text.split(" "), judge })));
  scene.until("each command is answered", () => replies.length === commands.length);
  line.close();
  return replies;
}

test("fields, their deadlines and their quota do what the specification says", () => {
  const random = fork(1, "fields alone");
  const wishes = new FieldWishes(random);
  const pair = new Pair();
  for (let left = REQUESTS; left > 0; left -= 1) {
    if (chance(random, 0.5)) pair.time += random.below(100);
    if (chance(random, 0.01)) pair.apply({ kind: "system", write: wishes.drawQuota() });
    else if (chance(random, 0.9)) pair.apply(intentOf(wishes.draw(pair.time)));
    else {
      const transaction = wishes.drawTransaction(pair.time);
      pair.apply({ kind: "transaction", transaction, stamp: undefined });
    }
  }
  const { fieldTally } = pair.specification;
  for (const kind of [
    "over-quota",
    "fields: the last one ended its hash",
    "fields: their hash expired",
    "fields: deadlines in a copy",
    "fields: deadlines in a rename",
  ])
    assert.ok(fieldTally.of(kind) > 0, kind);
});

test("fields share the removals of an entry with keys, and the earliest go first", () => {
  const pair = new Pair();
  pair.apply(expiringHash("second", 400, 20));
  pair.apply(expiringHash("first", 700, 10));
  const expiry = { kind: "ttl", ttlMs: 30 } as const;
  const rest = { type: "text", condition: { kind: "none" }, wantPrevious: false } as const;
  pair.apply(intentOf({ kind: "put", key: "value", value: "", expiry, ...rest }));
  pair.time += 30;
  const expired = Array.from({ length: 3 }, () => {
    pair.apply(ANY_READ);
    return pair.specification.fieldTally.of("fields: expired");
  });
  // The value takes one removal of the first entry, and the first hash's head two of the second.
  assert.deepEqual(expired, [499, 997, 1_100]);
});

test("an idle cluster removes a field on time, also after all nodes have lost their power", () => {
  const scene = new Scene(1, { mixesEngines: true });
  const { nodes, ledger } = scene.cluster;
  scene.until(
    "a leader has a level",
    () => (scene.cluster.leader?.process?.machine.featureLevel ?? 0) > 0,
  );
  ask(scene, "HSETEX h PX 300 FIELDS 1 a 1", "HSETEX h PX 2300 FIELDS 1 b 2");
  for (const isRestarted of [false, true]) {
    for (const node of isRestarted ? nodes : []) node.crash("nothing");
    for (const node of nodes) node.start();
    const deadline = ledger.specification.nextCollectionDeadline;
    scene.until("a field expires", () => ledger.specification.nextCollectionDeadline > deadline);
    const lateMs = ledger.time - deadline;
    assert.ok(lateMs >= 0 && lateMs < 50, `${lateMs} ms late`);
  }
  assert.deepEqual(ask(scene, "EXISTS h"), [":0"]);
});
