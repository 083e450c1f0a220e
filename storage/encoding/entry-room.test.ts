import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeCommands } from "../../raft/index.ts";
import { encodeEntry, NO_PREVIOUS_ENTRY } from "./entry-codec.ts";
import { allocateCommand, allocatePayload } from "./entry-room.ts";

/** `last` is the command that the entry may use in place. */
function entryOf(command: Uint8Array, last?: Uint8Array, index = 1, leasesEndBy?: number) {
  const allocate = (bytes: number): Uint8Array => allocatePayload(bytes, last);
  const data = encodeCommands([command], 1_000 * index, leasesEndBy, undefined, allocate);
  const place = { type: "command", group: 0, term: 8, index, time: 1 } as const;
  return Buffer.from(encodeEntry({ ...place, data }, NO_PREVIOUS_ENTRY));
}

test("A long command becomes its entry in place, with the bytes that a copy gives", () => {
  for (const leasesEndBy of [undefined, 7]) {
    const command = allocateCommand(20_000).fill("abc");
    const copy = Buffer.from(command);
    const entry = entryOf(command, command, 1, leasesEndBy);
    assert.ok(entry.equals(entryOf(copy, undefined, 1, leasesEndBy)));
    assert.ok(entry.equals(Buffer.from(command.buffer).subarray(-entry.length)), "in place");
    assert.ok(command.equals(copy));
  }
});

test("A command that is proposed again leaves its first entry unchanged", () => {
  const command = allocateCommand(20_000).fill("abc");
  entryOf(command, command);
  const first = Buffer.from(Buffer.from(command.buffer));
  const second = entryOf(command, command, 2, 7);
  assert.ok(first.equals(Buffer.from(command.buffer)));
  assert.ok(second.equals(entryOf(Buffer.from(command), undefined, 2, 7)));
});

test("The bytes before any other command are left alone", () => {
  const frame = Buffer.alloc(30_000, "abc");
  const command = frame.subarray(10_000);
  entryOf(command, command);
  assert.ok(frame.equals(Buffer.alloc(30_000, "abc")));
});
