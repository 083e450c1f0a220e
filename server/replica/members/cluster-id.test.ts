import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterIdOf, isFoundedAlike, mintFounding } from "./cluster-id.ts";

const SETTINGS = clusterIdOf("raft-kv", [
  { id: 1, incarnation: 0, role: "voter", peerAddress: "a:1", clientAddress: "a:2" },
]);
const MARK = "34eedf46";

test("two foundings by the same settings are told apart, and known as such", () => {
  const first = `${SETTINGS}-${mintFounding()}`;
  const second = `${SETTINGS}-${mintFounding()}`;
  assert.notEqual(first, second);
  assert.ok(isFoundedAlike(first, second));
  assert.ok(isFoundedAlike(SETTINGS, second), "by an older version");
  assert.ok(isFoundedAlike(`${SETTINGS}-${MARK}-${mintFounding()}`, second), "from a backup once");
  assert.ok(!isFoundedAlike(second, second));
  assert.ok(!isFoundedAlike(clusterIdOf("another", []), second));
});

test("a cluster that was restored in the place of a lost one is not its second founding", () => {
  const restored = `${SETTINGS}-${MARK}-${mintFounding()}`;
  assert.ok(!isFoundedAlike(`${SETTINGS}-${mintFounding()}`, restored));
  assert.ok(!isFoundedAlike(`${SETTINGS}-00000000-${mintFounding()}`, restored));
  assert.ok(
    isFoundedAlike(`${SETTINGS}-${MARK}-${mintFounding()}`, restored),
    "by the same command",
  );
});
