import assert from "node:assert/strict";
import { test } from "node:test";
import { EventParser } from "./server-events.ts";

test("events are the same wherever the chunks end, and a comment is no event", () => {
  const data = '{"a":"b: é\u2028😀"}';
  const stream = Buffer.from(
    `:\n\nid: 8\nevent: change\ndata: ${data}\n\n:\n\nevent: ready\ndata: 1\n\nevent: cut\ndata: 2\n`,
  );
  const expected = [
    { name: "change", id: "8", data },
    { name: "ready", id: "", data: "1" },
  ];
  for (let size = 1; size <= stream.length; size += 1) {
    const parser = new EventParser();
    const events = [];
    for (let at = 0; at < stream.length; at += size) {
      events.push(...parser.take(stream.subarray(at, at + size)));
    }
    assert.deepEqual(events, expected, `chunks of ${size} bytes`);
  }
});
