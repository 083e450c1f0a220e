import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeCommands } from "../../../raft/index.ts";
import { OriginWriter, originsIn } from "./origins.ts";

const PROCESS = { from: 2, incarnation: 77 };

function recordsOf(writer: OriginWriter): ReturnType<typeof originsIn> {
  return originsIn({ data: encodeCommands([], 0, undefined, writer.take()) });
}

test("The bytes of the origins in an entry are those of feature level 9", () => {
  const writer = new OriginWriter();
  writer.command({ ...PROCESS, id: 5 }, 0);
  writer.command({ ...PROCESS, id: 6 }, 1);
  writer.call({ ...PROCESS, id: 7 }, 2, "\xff!");
  writer.fence({ ...PROCESS, id: 8 });
  const process = "0200000000000000 4d00000000000000";
  const expected = [
    "02 02 0000 0000000000000000",
    `01 ${process} 0500000000000000 0000 0200`,
    `02 ${process} 0700000000000000 0200 02000000 ff21`,
    `03 ${process} 0800000000000000`,
    "57000000",
  ];
  const data = encodeCommands([], 0, undefined, writer.take());
  assert.equal(Buffer.from(data).toString("hex"), expected.join("").replaceAll(" ", ""));
});

test("Commands share a record only if node, process, id and ordinal all continue", () => {
  const next = { ...PROCESS, id: 6 };
  for (const [origin, ordinal, counts] of [
    [next, 1, [2]],
    [next, 2, [1, 1]],
    [{ ...next, id: 7 }, 1, [1, 1]],
    [{ ...next, from: 3 }, 1, [1, 1]],
    [{ ...next, incarnation: 78 }, 1, [1, 1]],
  ] as const) {
    const writer = new OriginWriter();
    writer.command({ ...PROCESS, id: 5 }, 0);
    writer.command(origin, ordinal);
    const records = recordsOf(writer);
    assert.deepEqual(
      records.map((record) => "count" in record && record.count),
      counts,
    );
    assert.deepEqual(recordsOf(writer), [], "the next entry begins without records");
  }
});
