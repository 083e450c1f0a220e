/** Runs the blocks of the protocols' pages that show no output, and checks their effects. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { skipWithoutProgram } from "../support/programs.ts";
import { pageOf } from "../support/snippets.ts";
import { Reader } from "../support/walk/reader.ts";

const skip = skipWithoutProgram("curl");

let reader: Reader;

beforeEach(async () => {
  reader = await Reader.start();
});
afterEach(() => reader.close());

test("redis.md: an application gets a token and a quota", { skip }, async () => {
  await reader.startAlone();
  await reader.type(pageOf("docs/redis.md").block("token create"));
  const shown = await reader.type("raft-kv token list; raft-kv quota");
  assert.match(shown, /^1\tcache\tread,write@1:/u);
  assert.match(shown, /0\/104857600 bytes/u);
});

test("moving.md: an export brings a deleted record back", { skip }, async () => {
  const { block } = pageOf("docs/moving.md");
  await reader.startAlone();
  await reader.type("raft-kv put users/ana kept");
  await reader.type(`${block("export users/")}raft-kv del users/ana\n${block("--existing skip")}`);
  assert.equal(await reader.type("raft-kv get users/ana"), "kept\n");
});

test("moving.md: DUMP and RESTORE copy a key to a Redis", {
  skip: skip || skipWithoutProgram("redis-server"),
}, async () => {
  const [ours, theirs] = await freePorts(2);
  reader.start(1, `redis-server --bind 127.0.0.1 --port ${theirs}`);
  await reader.startAlone(`raft-kv server … --redis-listen 127.0.0.1:${ours}`);
  await reader.machines.runUntil(`redis-cli -p ${theirs} ping`, /PONG/u);
  const line = pageOf("docs/moving.md").block("dump KEY");
  await reader.type(`redis-cli -p ${ours} set KEY value`);
  await reader.type(line.replace("-p 63791", `-p ${ours}`).replace("-p 6379", `-p ${theirs}`));
  assert.equal(await reader.type(`redis-cli -p ${theirs} get KEY`), "value\n");
});
