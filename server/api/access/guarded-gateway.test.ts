import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeNested, encodePut } from "../../kv/index.ts";
import { LEVEL_7, LEVEL_8 } from "../../kv/testing/levels.ts";
import type { WriteOutcome } from "../../replica/outcome.ts";
import { FakeGateway } from "../http/testing/fake-gateway.ts";
import { GuardedGateway } from "./guarded-gateway.ts";
import { EVERYBODY, Keyring } from "./keyring.ts";

const KEY = "k".repeat(1_024);
const keys = { start: KEY, end: `${KEY}\0` };
const DELETION = encodeNested({
  compares: [],
  whenMet: [{ kind: "delete", keys, wantPrevious: false }],
  otherwise: [],
});

function submit(gateway: Pick<FakeGateway, "submit">, command: Buffer): Promise<WriteOutcome> {
  return new Promise((resolve) => gateway.submit({ command, forward: true }, resolve));
}

function put(gateway: FakeGateway, key: string): Promise<WriteOutcome> {
  return submit(gateway, encodePut({ key, value: "v", type: "text" }));
}

async function atLevel7() {
  const node = FakeGateway.at(LEVEL_7);
  for (const key of [KEY, "l"]) await put(node, key);
  return { node, guarded: new GuardedGateway(node, new Keyring(node), EVERYBODY) };
}

function deletedBy(outcome: WriteOutcome): number {
  assert.ok(outcome.kind === "applied" && outcome.result.kind === "nested");
  const [only] = outcome.result.results;
  assert.ok(only?.kind === "deleted");
  return only.deleted;
}

test("below level 8, a range with a long end deletes the keys within it", async () => {
  const { node, guarded } = await atLevel7();
  assert.equal(deletedBy(await submit(guarded, DELETION)), 1);
  assert.notEqual(node.reader.get("l"), undefined);
});

test("a node that learns of level 8 late deletes no long key behind the range", async () => {
  const { node, guarded } = await atLevel7();
  node.isHolding = true;
  const deleted = submit(guarded, DELETION);
  node.isHolding = false;
  node.raiseLevel(LEVEL_8);
  await put(node, `${KEY}other`);
  node.release();
  assert.equal(deletedBy(await deleted), 1);
  assert.equal(node.reader.get(KEY), undefined);
  assert.notEqual(node.reader.get(`${KEY}other`), undefined);
});
