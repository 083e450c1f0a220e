import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { checkEngine } from "./check-engine.ts";
import { chooseEngine, EngineError } from "./choose-engine.ts";
import { BlockFile } from "./durable/block-file.ts";
import { DurableEngine } from "./durable/durable-engine.ts";

test("each built-in choice of --engine gives a working engine", (t) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-engine-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  assert.deepEqual(chooseEngine("memory", directory), { kind: "memory" });
  const skipList = chooseEngine("skip-list", directory);
  assert.ok(skipList.kind === "engine");
  checkEngine(skipList.open, { seeds: 1 });
  const disk = chooseEngine("disk", directory);
  assert.ok(disk.kind === "durable");
  let number = 0;
  const open = () => {
    number += 1;
    const file = new BlockFile(disk.files.open(number), () => {});
    return new DurableEngine(file, number % 2 === 0, () => {});
  };
  checkEngine(open, { seeds: 2 });
});

test("a module that exports no engine is refused, with the reason", (t) => {
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-engine-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  const refusalOf = (name: string, source: string | undefined): string => {
    const path = join(directory, name);
    if (source !== undefined) writeFileSync(path, source);
    try {
      chooseEngine(path, directory);
    } catch (error) {
      assert.ok(error instanceof EngineError);
      return error.message;
    }
    return "none";
  };
  assert.match(refusalOf("absent.cjs", undefined), /cannot be loaded: Cannot find module/u);
  assert.match(refusalOf("broken.cjs", "module.exports = ;"), /cannot be loaded: Unexpected/u);
  assert.match(refusalOf("other.cjs", "module.exports = 7;"), /exports no function/u);
  assert.equal(refusalOf("own.cjs", "module.exports = () => ({});"), "none");
});
