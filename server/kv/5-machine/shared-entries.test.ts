import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeOperation, encodePut, KvStateMachine, SharedValue } from "../index.ts";
import { LogWriter } from "../testing/entries.ts";
import { FEATURE_LEVEL_MAX } from "./kv-state-machine.ts";

const value = "v".repeat(300_000);

function newLog(): LogWriter {
  const log = new LogWriter(new KvStateMachine());
  log.raiseLevel(FEATURE_LEVEL_MAX);
  return log;
}

test("A large value of any put shares its entry until it is first read", () => {
  const put = { key: "k", value, type: "text" } as const;
  const more = { condition: { kind: "none" }, expiry: { kind: "none" } } as const;
  for (const entry of [
    encodePut(put),
    encodeOperation({ kind: "put", ...put, ...more, wantPrevious: false }, {}),
  ]) {
    const log = newLog();
    log.apply(entry);
    // No real entry changes. Here the change shows where the value is.
    entry.write("w", entry.indexOf("vvvv"));
    const shared = log.machine.reader.get("k")?.value;
    assert.ok(shared instanceof SharedValue);
    const blocks = [...shared.blocks()];
    entry.fill(0);
    assert.equal(Buffer.concat(blocks).toString(), `w${value.slice(1)}`);
    assert.equal(log.machine.reader.get("k")?.value.toString(), `w${value.slice(1)}`);
  }
});
