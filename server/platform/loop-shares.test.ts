import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_RAFT_CONFIG } from "../../raft/index.ts";
import { SHARES_MS } from "./loop-shares.ts";

/** Three for HTTP, and one each for Redis, etcd and the figures of queues. */
const SLICED_QUEUES = 6;

test("All shares of one pass together delay a heartbeat by less than an election timeout", () => {
  const { slicedWork, ...others } = SHARES_MS;
  const sumMs = Object.values(others).reduce((sum, ms) => sum + ms, SLICED_QUEUES * slicedWork);
  assert.ok(sumMs < DEFAULT_RAFT_CONFIG.electionTimeoutMs, `${sumMs} ms`);
});
