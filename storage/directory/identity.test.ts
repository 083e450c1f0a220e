import assert from "node:assert/strict";
import { test } from "node:test";
import { openStorage } from "../durable-storage.ts";
import { ForeignDirectoryError } from "../errors.ts";
import { CLUSTER, ScriptedRun } from "../testing/scripted-run.ts";
import { SimulatedFileSystem } from "../testing/simulated-file-system.ts";

test("what is drawn for a cluster stands behind its id, and stays", () => {
  const run = new ScriptedRun(new SimulatedFileSystem(), 1);
  let drawn = 0;
  const options = { ...run.options, mintFounding: () => `f${++drawn}` };
  for (const starts of [1, 2]) {
    const storage = openStorage(options);
    assert.equal(storage.identity.clusterId, `${CLUSTER}-f1`, `start ${starts}`);
    storage.close(() => {});
    run.settle();
  }
  assert.equal(openStorage(run.options).identity.clusterId, `${CLUSTER}-f1`, "as older builds ask");
  assert.throws(
    () => openStorage({ ...options, nodeId: 2 }),
    (error) => error instanceof ForeignDirectoryError && !error.isOfOtherCluster,
  );
});

test("data that is there keeps its id", () => {
  const run = new ScriptedRun(new SimulatedFileSystem(), 1);
  openStorage(run.options).close(() => {});
  run.settle();
  const storage = openStorage({ ...run.options, mintFounding: () => assert.fail("too late") });
  assert.equal(storage.identity.clusterId, CLUSTER);
});
