/**
 * Tests that the store does with collections and streams what the specification says: on one node,
 * without a cluster, so that many requests take little time.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { KvResult, Operation } from "../../../server/kv/index.ts";
import {
  COLLECTIONS_LEVEL,
  LEVEL_7,
  LEVEL_8,
  LEVEL_9,
  LEVEL_12,
} from "../../../server/kv/testing/levels.ts";
import { GroupHistory } from "../../judges/queues/group-history.ts";
import { QueueHistory } from "../../judges/queues/queue-history.ts";
import { CheckedMachine, START_MS } from "./checks/checked-machine.ts";
import { requireWholeGroups, requireWholeQueues } from "./checks/last-queues.ts";
import { chance, fork, pickAny } from "./environment/chance.ts";
import { CollectionWishes } from "./workload/collection-wishes.ts";
import type { Intent } from "./workload/operation.ts";

const SEEDS = 5;
const REQUESTS = 1_500;
const CLIENTS = [1, 2, 3] as const;

test("collections and streams do what the specification says", () => {
  const kinds = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed += 1) compare(seed, kinds, COLLECTIONS_LEVEL);
  assert.ok(kinds.has("claim-idle") && kinds.has("push"), [...kinds].join(" "));
});

test("queues do what the specification says, whatever Redis clients do to their streams", () => {
  const kinds = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed += 1) compare(seed, kinds, LEVEL_7);
  assert.ok(kinds.has("change-queue"));
});

test("transactions, failures and single redrives do what the specification says", () => {
  const kinds = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed += 1) compare(seed, kinds, LEVEL_8);
  for (const outcome of ["added", "held", "claim-lost", "fail done", "move-jobs done"])
    assert.ok(kinds.has(outcome), outcome);
});

test("promotions of jobs in any state do what the specification says", () => {
  const kinds = new Set<string>();
  for (let seed = 1; seed <= 2; seed += 1) compare(seed, kinds, LEVEL_9);
  assert.ok(kinds.has("promote done"));
});

test("uncounted releases do what the specification says", () => {
  const kinds = new Set<string>();
  for (let seed = 1; seed <= 2; seed += 1) compare(seed, kinds, LEVEL_12);
  assert.ok(kinds.has("postpone done"));
});

/** Returns a promotion of the jobs that a call of a queue has added, claimed or released. */
function promotionAfter(operation: Operation<string> | undefined, answer: KvResult) {
  if (operation?.kind !== "change-queue" || answer.kind !== "elements") return undefined;
  const ids = answer.items.flatMap((item) => item?.name ?? []);
  return { ...operation, change: { does: "promote", ids: [...ids, ...ids] } } as const;
}

function outcomesOf(answer: KvResult): readonly string[] {
  if (answer.kind === "refused") return [answer.reason];
  if (answer.kind !== "transaction" || answer.results === "omitted") return [];
  return answer.results.flatMap((one) => (one.kind === "elements" && one.items[0]?.value) || []);
}

function compare(seed: number, kinds: Set<string>, level: number): void {
  const random = fork(seed, "collections alone");
  const histories = { queues: new QueueHistory(), groups: new GroupHistory() };
  const clients = CLIENTS.map(
    (id) => new CollectionWishes(id, fork(seed, `client ${id}`), histories),
  );
  const checked = new CheckedMachine(`seed ${seed}`, level, random);
  let time = START_MS;
  let wallMs = 1_700_000_000_000;
  let promotion: Operation<string> | undefined;
  for (let index = 2; index <= REQUESTS; index += 1) {
    // Several entries have the same time, and another leader's clock may be behind.
    if (chance(random, 0.5)) time += random.below(300);
    if (chance(random, 0.5)) wallMs += random.below(60) - 10;
    const client = pickAny(random, clients) ?? assert.fail("there are clients");
    const promoted = level >= LEVEL_9 && chance(random, 0.03) ? promotion : undefined;
    const isOwn = promoted !== undefined || (level >= LEVEL_8 && chance(random, 0.1));
    const wish = isOwn ? undefined : client.draw(level);
    const operation: Operation<string> | undefined = promoted ?? wish?.operation;
    if (operation)
      kinds.add(operation.kind === "change-stream" ? operation.change.does : operation.kind);
    const intent: Intent = operation
      ? { kind: "operation", operation, stamp: undefined }
      : { kind: "transaction", transaction: client.drawJobTransaction(), stamp: undefined };
    const answer = checked.apply(intent, time, wallMs);
    if (operation?.kind === "change-queue" && answer.kind === "elements" && answer.count > 0)
      kinds.add(`${operation.change.does} done`);
    promotion = promotionAfter(operation, answer) ?? promotion;
    if (wish) wish.finish(answer);
    else for (const outcome of outcomesOf(answer)) kinds.add(outcome);
  }
  requireWholeQueues(histories, checked.machine.reader);
  requireWholeGroups(histories, checked.machine.reader);
  assert.ok(histories.groups.delivered > REQUESTS / 20, `${histories.groups.delivered}`);
}
