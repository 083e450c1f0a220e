import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeDropValues } from "../../kv/2-commands/command/wide-command.ts";
import { encodePut, FEATURE_LEVEL_MAX, KvStateMachine } from "../../kv/index.ts";
import { LogWriter } from "../../kv/testing/entries.ts";
import { Bookmark } from "./bookmark.ts";

test("a hub that keeps up gets large values that are dropped before it reads them", () => {
  const log = new LogWriter(new KvStateMachine());
  log.raiseLevel(FEATURE_LEVEL_MAX);
  const { reader } = log.machine;
  const place = new Bookmark();
  place.moveToEnd(reader);
  const values = ["a", "b", "c"].map((letter) => letter.repeat(100_000));
  for (const value of values) log.apply(encodePut({ key: "k", value, type: "text" }));
  log.apply(encodeDropValues(reader.revision));
  log.machine.tidy();
  assert.deepEqual([place.isIn(reader), new Bookmark(0).isIn(reader)], [true, false]);
  const seen: string[] = [];
  while (place.revision < reader.revision) {
    place.readOn(reader, {
      change: (change) =>
        seen.push(change.kind === "put" ? change.record.copy().value.toString() : ""),
      endRevision: () => {},
    });
  }
  assert.deepEqual(seen, values);
});
