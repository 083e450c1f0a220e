import assert from "node:assert/strict";
import { test } from "node:test";
import type { Entry } from "../../../raft/index.ts";
import { encodeEntry, NO_PREVIOUS_ENTRY } from "../../../storage/index.ts";
import { JournalParser, journalFile } from "./journal.ts";

test("The entries of a journal stay whole while its reader's buffer is used again", () => {
  const values = ["a", "b", "c"].map((letter) => Buffer.alloc(100_000, letter));
  const runs = values.map((data, at) =>
    encodeEntry(
      { type: "command", group: 0, term: 1, index: at + 1, time: 1, data },
      NO_PREVIOUS_ENTRY,
    ),
  );
  const file = Buffer.concat([...journalFile("cluster", 0, runs)]);
  for (const buffer of [Buffer.alloc(65_536), Buffer.alloc(file.length)]) {
    const entries: Entry[] = [];
    const parser = new JournalParser("journal", (some) => entries.push(...some));
    for (let at = 0; at < file.length; at += buffer.length) {
      parser.feed(buffer.subarray(0, file.copy(buffer, 0, at)));
      buffer.fill(0);
    }
    parser.end();
    const areWhole = entries.map((entry, at) => "data" in entry && values[at]?.equals(entry.data));
    assert.deepEqual(areWhole, [true, true, true]);
  }
});
