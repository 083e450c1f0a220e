import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../raft/index.ts";
import { openStorage } from "../durable-storage.ts";
import { CorruptionError } from "../errors.ts";
import { readFileSync } from "../file-system/file-system.ts";
import { DIRECTORY, ScriptedRun } from "../testing/scripted-run.ts";
import type { CrashKeeps } from "../testing/simulated-disk.ts";
import {
  type FaultPlan,
  SimulatedCrash,
  SimulatedFileSystem,
} from "../testing/simulated-file-system.ts";
import { evidenceNames } from "./evidence.ts";
import { findIdentity } from "./identity-file.ts";
import { findRecall, recallDirectory } from "./recall.ts";

const KEEPS: readonly CrashKeeps[] = ["everything", "nothing", "prefix", "subset"];
const FIRST = "described-f0123456789ab";
const place = (fileSystem: SimulatedFileSystem) => ({ fileSystem, directory: DIRECTORY });

/** Returns a node that has founded a second cluster and stored data in it. */
function foundedAnew(): ScriptedRun {
  const run = new ScriptedRun(new SimulatedFileSystem(), 1);
  run.step(() => run.open());
  run.step(() => run.vote(1, 1));
  run.step(() => run.append(1, 1, 5));
  run.step(() => run.settle());
  run.step(() => run.close());
  return run;
}

function after(run: ScriptedRun, keeps: CrashKeeps, plan: FaultPlan = {}): SimulatedFileSystem {
  return run.fileSystem.restart(keeps, new SeededRandom(1), plan);
}

function recallOf(fileSystem: SimulatedFileSystem) {
  const disk = findIdentity(fileSystem, DIRECTORY)?.incarnation ?? 0;
  return { clusterId: FIRST, disk, foundedWith: [{ id: 2, incarnation: 17 }] };
}

test("a node that is called back begins with nothing, in the cluster that called", () => {
  const run = foundedAnew();
  const { fileSystem, options } = run;
  const recall = recallOf(run.fileSystem);
  const stored = fileSystem.listSync(DIRECTORY).filter((name) => name.startsWith("wal-"));
  recallDirectory(place(fileSystem), recall);
  assert.deepEqual(findRecall(place(fileSystem)), recall);
  const kept = evidenceNames(fileSystem, DIRECTORY, "refounded");
  for (const name of [...stored, "identity", "hard-state"]) {
    assert.ok(kept.includes(`refounded-${name}`), `${name} is kept`);
  }
  const storage = openStorage({ ...options, clusterId: FIRST, mintIncarnation: () => 99 });
  assert.deepEqual(storage.identity, { clusterId: FIRST, nodeId: options.nodeId, incarnation: 99 });
  assert.deepEqual(storage.restored.entries, []);
  assert.equal(storage.mayVote, false);
  assert.deepEqual(findRecall(place(fileSystem)), recall, "also once it is a member again");
  assert.equal(findIdentity(fileSystem, DIRECTORY)?.incarnation, 99);
});

test("a crash at every operation leaves what was there, or a start that finishes the work", () => {
  const whole = after(foundedAnew(), "nothing");
  const recall = recallOf(whole);
  recallDirectory(place(whole), recall);
  let unfinished = 0;
  for (let crashAt = 1; crashAt <= whole.calls; crashAt += 1) {
    for (const keeps of KEEPS) {
      const dying = after(foundedAnew(), "nothing", { crashAt });
      assert.throws(() => recallDirectory(place(dying), recall), SimulatedCrash);
      const context = `crash at ${dying.trace.at(-1)}, ${keeps}`;
      const fileSystem = dying.restart(keeps, new SeededRandom(crashAt));
      const wasBegun = fileSystem.listSync(DIRECTORY).includes("identity");
      const found = findRecall(place(fileSystem));
      const identity = findIdentity(fileSystem, DIRECTORY);
      if (found === undefined) {
        assert.equal(identity?.incarnation, recall.disk, context);
        continue;
      }
      if (wasBegun) unfinished += 1;
      assert.deepEqual(found, recall, context);
      assert.equal(identity, undefined, context);
      const data = fileSystem.listSync(DIRECTORY).filter((name) => name.startsWith("wal-"));
      assert.deepEqual(data, [], context);
    }
  }
  assert.ok(unfinished > 5, `${unfinished} times unfinished`);
});

test("a damaged mark is no missing one", () => {
  const run = foundedAnew();
  recallDirectory(place(run.fileSystem), recallOf(run.fileSystem));
  const path = `${DIRECTORY}/recalled`;
  const bytes = readFileSync(run.fileSystem, path);
  const file = run.fileSystem.openSync(path, { access: "write" });
  file.writeSync(Buffer.from([(bytes[20] ?? 0) ^ 1]), 20);
  file.closeSync();
  assert.throws(() => findRecall(place(run.fileSystem)), CorruptionError);
});
