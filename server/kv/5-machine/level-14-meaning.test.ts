/**
 * What the entries of feature level 14 do: rate limits, queues, indexes, and the failed conditions
 * that sessions and Idempotency-Keys remember. Until the level is released, a changed digest needs
 * a new number in storage/encoding/provisional-level.ts. Afterwards none may change
 * (level-8-meaning.test.ts).
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FieldWriter } from "../1-store/bytes/bytes.ts";
import { writeResult } from "../2-commands/results/result-codec.ts";
import { LaneDraws } from "../3-execution/queues/testing/lane-draws.ts";
import {
  type Compare,
  encodeOperation,
  encodeTransaction,
  type KvResult,
  keyIn,
  type Operation,
} from "../index.ts";
import { BY_MAIL, BY_TEAM, declaring, putOfItem } from "../testing/indexed-log.ts";
import { LEVEL_13, LEVEL_14 } from "../testing/levels.ts";
import { PUT, RecordedLog, STORES } from "../testing/recorded-log.ts";
import { Samples } from "../testing/samples.ts";

const KEYS = ["a", "b", keyIn(1, "a"), "limited/a", "limited/b"];
const RULE = {
  kind: "rate-limit",
  key: "a",
  labelKey: "a/window",
  limit: 2,
  cost: 1,
  windowMs: 50,
} as const;
const DELETE = { kind: "delete", condition: { kind: "none" }, wantPrevious: false } as const;

function drawOnWindows(s: Samples): Operation<string> {
  const key = s.of(...KEYS);
  const labelKey = `${key}/window`;
  if (s.below(6) > 0) {
    const rule = { limit: s.of(0, 3, 12), cost: s.of(0, 1, 1, 4), windowMs: s.of(50, 50, 50, 7) };
    return { kind: "rate-limit", key, labelKey, ...rule };
  }
  const any = s.of(key, key, labelKey);
  const value = s.of("2", "-3", "x", "50 weighted", `${2 ** 53}`);
  return s.of<Operation<string>[]>(
    { ...DELETE, key: any, withCollections: true },
    { ...DELETE, key: any, withCollections: true },
    { ...PUT, key: any, value },
    { ...PUT, key: any, value, expiry: { kind: "ttl", ttlMs: 30 } },
    { kind: "push", key: any, end: "last", onlyExisting: false, values: ["v"] },
  );
}

function drawCompare(s: Samples): Compare<string> {
  const key = s.of(...KEYS);
  return s.of<Compare<string>[]>(
    { kind: "exists", key, operand: s.flag() },
    { kind: "version", key, operator: "<", operand: s.below(3) },
    {
      kind: "unchanged-since",
      start: "a",
      end: s.of("b", undefined),
      revision: 2 ** 40 * s.below(2),
    },
  );
}

/** Sends transactions in a session or with a key, whose answers are part of the state. */
function transact(log: RecordedLog, s: Samples): void {
  const id = log.openSession();
  for (let sequence = 1; sequence <= 100; sequence += 1) {
    log.do(
      s.of<Operation<string>[]>(
        { ...PUT, key: s.of(...KEYS), value: "1" },
        { ...DELETE, key: s.of(...KEYS) },
      ),
    );
    const compares = s.some(() => drawCompare(s));
    const otherwise = [{ ...DELETE, key: s.of(...KEYS) }];
    const guard = s.flag()
      ? { session: { id, sequence, lowestUnanswered: 1 } }
      : { requestKey: { name: `${sequence}`, source: 1, keepMs: 9_000 } };
    const command = encodeTransaction({ compares, whenMet: [], otherwise }, guard);
    log.apply(command);
    log.apply(command);
  }
}

function drawOnIndexes(s: Samples): Uint8Array {
  const drawPut = (key: string): Operation<string> => {
    const email = s.of<unknown[]>(s.below(40), `é\0${s.below(9)}`, -0.5, true, null, [], undefined);
    const expiry = s.below(5) === 0 ? ({ kind: "ttl", ttlMs: 30 } as const) : PUT.expiry;
    return { ...putOfItem(key, { email, team: s.of("a", undefined), age: s.below(3) }), expiry };
  };
  const key = `users/${s.below(30)}`;
  const requestKey = { name: `${s.uint()}`, source: 1, keepMs: 50 };
  switch (s.below(16)) {
    case 0:
      return declaring(s.of("mail", "team"), s.of(BY_MAIL, BY_MAIL, BY_TEAM, undefined));
    case 1:
      return encodeOperation({ kind: "delete-range", start: key, end: "v", limit: 9 }, {});
    case 2:
      return encodeOperation({ kind: "append", key, value: " " }, {});
    case 3: {
      const whenMet = [drawPut(key), drawPut(`${key}+`)];
      return encodeTransaction({ compares: [], whenMet, otherwise: [] }, { requestKey });
    }
    default:
      return encodeOperation(s.below(3) === 0 ? { ...DELETE, key } : drawPut(key), {});
  }
}

for (const [store, openStore] of Object.entries(STORES)) {
  test(`Indexes keep their results and states at level 14 (${store}, seed 4)`, () => {
    const log = new RecordedLog(openStore, LEVEL_14);
    const s = new Samples(4);
    for (let step = 0; step < 600; step += 1) {
      if (step === 0) log.apply(declaring("first", { ...BY_MAIL, optional: true }));
      if (step === 400) log.apply(declaring("first", undefined));
      log.apply(drawOnIndexes(s));
      log.wait(s.of(0, 1, 5));
    }
    log.assertSeen(/"duplicate"/u, /"not-json"/u, /"not-a-scalar"/u, /"missing"/u, /"put"/u);
    assert.deepEqual(log.digests(), { results: "55f4139a2a225fbe", states: "7a449f28d334bea3" });
  });

  test(`Builds and deletions keep the sizes of their steps at level 14 (${store})`, () => {
    const log = new RecordedLog(openStore, LEVEL_14);
    for (let at = 100; at < 400; at += 1) log.do(putOfItem(`users/${at}`, { email: at }));
    log.apply(declaring("mail", BY_MAIL));
    assert.deepEqual(log.machine.reader.indexes[0]?.progress, { state: "building", next: "228" });
    const result = log.do({ kind: "delete-range", start: "users/", end: "v", limit: 2_000 });
    assert.equal(result.kind === "deleted" && result.deleted, 61);
  });

  test(`Rate limits keep their results and states at level 14 (${store}, seed 1)`, () => {
    const log = new RecordedLog(openStore, LEVEL_13);
    log.raiseLevel(LEVEL_14);
    log.quota("limited/", { keysMax: 3 });
    const s = new Samples(1);
    for (let step = 0; step < 1_000; step += 1) {
      log.do(drawOnWindows(s));
      log.wait(s.of(0, 0, 1, 5));
    }
    log.assertSeen(
      /"allowed":true/u,
      /"allowed":false/u,
      /other-window/u,
      /not-a-window/u,
      /over-quota/u,
    );
    assert.deepEqual(log.digests(), { results: "3027edda381de231", states: "2581226de5fb7f12" });
  });

  test(`Failed conditions keep their results and states at level 14 (${store}, seed 2)`, () => {
    const log = new RecordedLog(openStore, LEVEL_14);
    transact(log, new Samples(2));
    log.assertSeen(/"failed":.*"key"/u, /"failed":.*"start"/u, /"succeeded":true/u);
    assert.deepEqual(log.digests(), { results: "ed4c511af9f93cd9", states: "a58749815b457445" });
  });

  test(`At level 13, transactions have the results and states of release 2.0.0 (${store}, seed 2)`, () => {
    const log = new RecordedLog(openStore, LEVEL_13);
    transact(log, new Samples(2));
    assert.deepEqual(log.digests(), { results: "607a44a2dc77d3b2", states: "2177abe4d316e677" });
  });

  test(`Lanes keep their results and states at level 14 (${store}, seed 3)`, () => {
    const log = new RecordedLog(openStore, LEVEL_14);
    const s = new Samples(3);
    const draws = new LaneDraws("q", s, 10);
    for (let step = 0; step < 400; step += 1) {
      log.clockErrorMs = s.below(2) - (step < 200 ? 0 : 9_000);
      const operation = draws.draw(log.wallMs);
      draws.learn(operation, log.do(operation));
      if (step % 50 === 0) log.do({ kind: "change-queue", key: "q", change: { does: "tidy" } });
      log.wait(s.of(0, 10, 20));
    }
    assert.deepEqual(log.digests(), { results: "e242fb00de131128", states: "888b8dd091992065" });
  });

  test(`A call first removes its own keys if they are due (${store})`, () => {
    const log = new RecordedLog(openStore, LEVEL_14);
    // An entry begins by removing only the first 500.
    const expiry = { kind: "ttl", ttlMs: 40 } as const;
    for (let at = 0; at < 600; at += 1) log.do({ ...PUT, key: `${at}`, value: "", expiry });
    log.do({ ...RULE, cost: 2 });
    log.wait(50);
    const result = log.do(RULE);
    assert.deepEqual(
      { ...result, counterRevision: 0 },
      { kind: "rate", allowed: true, remaining: 1, resetMs: 50, counterRevision: 0 },
    );
    assert.equal(log.machine.reader.get(RULE.labelKey)?.version, 1);
  });
}

test("The new results keep their format of level 14", () => {
  const failed = [
    { at: 1, createRevision: 2, keys: { key: keyIn(3, "k") } },
    { at: 4, createRevision: 0, keys: { start: "a", end: undefined } },
  ];
  const results: readonly KvResult[] = [
    { kind: "rate", allowed: true, remaining: 1, resetMs: 2, counterRevision: 3 },
    { kind: "refused", reason: "other-window", at: 0 },
    { kind: "refused", reason: "not-a-window", at: 0 },
    { kind: "transaction", succeeded: false, revision: 5, results: [], failed },
    { kind: "refused", reason: "not-indexable", at: 0 },
    {
      kind: "refused",
      reason: "unique-violation",
      at: 1,
      violation: { index: "i", problem: "duplicate", fields: ["f"] },
    },
  ];
  const writer = new FieldWriter(256);
  const bytes = results.map((result) => {
    writeResult(writer, result);
    return writer.moveOut().toString("hex");
  });
  assert.deepEqual(bytes, [
    "1a01010000000000000002000000000000000300000000000000",
    "0c170000000000000000",
    "0c180000000000000000",
    "0b0205000000000000000000000000000000020000000000000001000000000000000200000000000000010300000000000000010000006b04000000000000000000000000000000000000000000000000010000006100",
    "0c1b000000000000000000",
    "0c1a01000000000000000101000000690001000000000000000100000066",
  ]);
});
