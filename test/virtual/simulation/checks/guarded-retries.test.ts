import assert from "node:assert/strict";
import { test } from "node:test";
import type { KvRecord, KvResult } from "../../../../server/kv/index.ts";
import type { Intent } from "../workload/operation.ts";
import { GuardedRetries } from "./guarded-retries.ts";

const FIRST_INDEX = 10;
const INTENT: Intent = {
  kind: "transaction",
  transaction: { compares: [], whenMet: [{ kind: "get", key: "k" }], otherwise: [] },
  stamp: { id: "session", sequence: 1, lowestUnanswered: 1 },
};
const RUNNING = { id: 1, restoredIndex: FIRST_INDEX - 1 };
const RESTORED = { id: 2, restoredIndex: FIRST_INDEX };
const DONE = { kind: "transaction", succeeded: true, revision: 5 } as const;
const RECORD: KvRecord = {
  value: "v",
  type: "text",
  revision: 3,
  createRevision: 3,
  version: 1,
  lease: 0,
  expiresAt: 0,
  time: 0,
  principal: 0,
};
const WHOLE: KvResult = { ...DONE, results: [{ kind: "record", record: RECORD }] };
const OMITTED: KvResult = { ...DONE, results: "omitted" };
/** The record was deleted at revision 6. */
const HISTORY = {
  needsTokens: true,
  compactedRevision: 6,
  droppedRevision: 0,
  recordAt: (_key: string, revision: number) => (revision < 6 ? RECORD : undefined),
};

function retried(answer: KvResult, node = RUNNING, history = HISTORY): GuardedRetries {
  const retries = new GuardedRetries(history);
  retries.executed(INTENT, FIRST_INDEX, { ...WHOLE }, RUNNING);
  retries.executed(INTENT, FIRST_INDEX + 1, answer, node);
  return retries;
}

test("Only a node that has loaded a snapshot since the first attempt may omit records", () => {
  assert.ok(retried(WHOLE).allowsOther(WHOLE, OMITTED, RESTORED));
  assert.ok(retried(OMITTED, RESTORED).allowsOther(OMITTED, WHOLE, RUNNING));
  assert.ok(!retried(WHOLE, RESTORED).allowsOther(WHOLE, OMITTED, RUNNING));
  assert.ok(!retried(OMITTED).allowsOther(OMITTED, WHOLE, RESTORED));
});

test("Without tokens, or while the store has the record, all nodes must give the same answer", () => {
  for (const other of [
    { needsTokens: false },
    { compactedRevision: 5 },
    { recordAt: () => RECORD },
  ]) {
    const retries = retried(WHOLE, RUNNING, { ...HISTORY, ...other });
    assert.ok(!retries.allowsOther(WHOLE, OMITTED, RESTORED));
  }
});

test("A first attempt and the outcome of a retry are the same on all nodes", () => {
  const retries = new GuardedRetries(HISTORY);
  retries.executed(INTENT, FIRST_INDEX, WHOLE, RUNNING);
  assert.ok(!retries.allowsOther(WHOLE, OMITTED, RESTORED));
  assert.ok(!retried(WHOLE).allowsOther(WHOLE, { ...OMITTED, succeeded: false }, RESTORED));
});

test("A client may only get an answer that a node has given", () => {
  const retries = retried(WHOLE);
  assert.ok(retries.wasGiven(WHOLE, WHOLE) && !retries.wasGiven(WHOLE, OMITTED));
  retries.allowsOther(WHOLE, OMITTED, RESTORED);
  assert.ok(retries.wasGiven(WHOLE, OMITTED));
});
