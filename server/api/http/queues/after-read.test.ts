/** No route needs a feature above the lowest served level, so an old feature stands in for one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LEVEL_11, LEVEL_12 } from "../../../kv/testing/levels.ts";
import { FakeGateway } from "../testing/fake-gateway.ts";
import { refusalWithout } from "./after-read.ts";

test("a call is refused with UPGRADING until the cluster has the feature that it needs", async () => {
  const gateway = FakeGateway.at(LEVEL_11);
  const refusal = await refusalWithout("hasExpiringFields", gateway, true);
  assert.equal(refusal?.status, 503);
  assert.match(JSON.stringify(refusal), /UPGRADING.*raft-kv upgrade finish/u);
  gateway.raiseLevel(LEVEL_12);
  assert.equal(await refusalWithout("hasExpiringFields", gateway, true), undefined);
});

test("a node that learns of the feature late does not refuse the call", async () => {
  const gateway = FakeGateway.at(LEVEL_11);
  const refusal = refusalWithout("hasExpiringFields", gateway, true);
  gateway.raiseLevel(LEVEL_12);
  assert.equal(await refusal, undefined);
});
