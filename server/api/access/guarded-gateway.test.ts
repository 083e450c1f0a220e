import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeNested, encodePut } from "../../kv/index.ts";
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

function deletedBy(outcome: WriteOutcome): number {
  assert.ok(outcome.kind === "applied" && outcome.result.kind === "nested");
  const [only] = outcome.result.results;
  assert.ok(only?.kind === "deleted");
  return only.deleted;
}

test("a range with a long end deletes the keys within it, and no longer key", async () => {
  const node = new FakeGateway();
  for (const key of [KEY, `${KEY}other`]) await put(node, key);
  const guarded = new GuardedGateway(node, new Keyring(node), EVERYBODY);
  assert.equal(deletedBy(await submit(guarded, DELETION)), 1);
  assert.notEqual(node.reader.get(`${KEY}other`), undefined);
});
