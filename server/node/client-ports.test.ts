import assert from "node:assert/strict";
import { test } from "node:test";
import { ManualClock } from "../../storage/testing/manual-clock.ts";
import { createLogger } from "../platform/logger.ts";
import { Certificate } from "../platform/tls/certificate.ts";
import { OwnFiles } from "../platform/tls/testing/files.ts";
import { redisAddressOf } from "./client-ports.ts";

test("a Sentinel names a host that the certificate covers, unless an option names another", (context) => {
  const files = new OwnFiles();
  context.after(() => files.remove());
  const log = createLogger({ level: "error", format: "json", nodeId: 1 });
  const certificate = new Certificate(files, new ManualClock(), log);
  const own = { id: 1, peer: "localhost:9001", client: "localhost:8001" };
  const covered = { host: "127.0.0.1", port: 6379 };
  const other = { host: "192.0.2.1", port: 6379 };
  assert.deepEqual(redisAddressOf({ own }, undefined, other), other);
  assert.deepEqual(redisAddressOf({ own }, certificate, covered), covered);
  assert.deepEqual(redisAddressOf({ own }, certificate, other), { host: "localhost", port: 6379 });
  const redisAdvertise = { host: "redis.example", port: 1 };
  assert.deepEqual(redisAddressOf({ own, redisAdvertise }, certificate, covered), redisAdvertise);
});
