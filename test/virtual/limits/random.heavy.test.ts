/**
 * Compares a cluster with tiny limits to one with the limits of production, which these commands
 * never reach. `npm run long -- redis --limits` compares it to a redis-server.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { sized } from "../../../raft/testing/sized.ts";
import { compareAtLimits, type Reference } from "./compare-at-limits.ts";
import { RedisCluster } from "./redis-cluster.ts";

const SEEDS = sized(4, 12);
const COMMANDS = 400;

test("a command does all that it says, or is refused and does nothing", async (context) => {
  const unlimited = new RedisCluster(1);
  const reference: Reference = {
    askAll: async (commands) => unlimited.askAll(unlimited.leader, commands),
  };
  let sent = 0;
  let refused = 0;
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const compared = await compareAtLimits(reference, seed, COMMANDS);
    assert.deepEqual(compared.difference, undefined, `seed ${seed}`);
    sent += compared.commands;
    refused += compared.refused;
  }
  context.diagnostic(`${refused} of ${sent} commands were refused for a limit`);
  assert.ok(refused > sent / 10 && refused < sent / 2, "the limits are met, and not always");
});
