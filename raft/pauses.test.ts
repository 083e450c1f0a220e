/** Tests how entries name the pauses of their leader. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeCommands, forEachCommand, pauseBefore, withPause } from "./command-list.ts";
import { Pauses } from "./pauses.ts";
import type { Entry } from "./types.ts";

const PLACE = { group: 0, term: 1, index: 1, time: 5_000 } as const;

function entryWith(pauseMs: number, index = 1): Entry {
  return { ...PLACE, index, type: "command", data: withPause(encodeCommands([], 0), pauseMs) };
}

test("A pause stands between the header and the commands of a list", () => {
  const data = withPause(encodeCommands([Uint8Array.of(7)], 2), 1);
  const header = "02040100" + "0000000000000040";
  assert.equal(Buffer.from(data).toString("hex"), `${header}000000000000f03f0100000007`);
  const commands: number[][] = [];
  forEachCommand(data, (command) => void commands.push([...command]));
  assert.deepEqual(commands, [[7]]);
});

test("A pause is at most the time since the entry before, so the uptime never runs back", () => {
  assert.equal(pauseBefore(entryWith(300), 4_000), 300);
  assert.equal(pauseBefore(entryWith(3_000), 4_000), 1_000);
});

test("All time before a leader's first entry is a pause, and none before a plain list", () => {
  assert.equal(pauseBefore({ ...PLACE, type: "noop" }, 4_000), 1_000);
  assert.equal(pauseBefore({ ...PLACE, type: "command", data: encodeCommands([], 0) }, 4_000), 0);
});

test("A jump during a pause is named once", () => {
  const pauses = new Pauses(0);
  pauses.begin(100);
  pauses.jumped(900);
  pauses.end(1_100);
  assert.equal(pauses.take(5_000, 1_200), 1_000);
  assert.equal(pauses.take(5_000, 1_300), 0);
});

test("An entry with an early stamp leaves the rest of a pause to the next entry", () => {
  const pauses = new Pauses(0);
  pauses.jumped(1_000);
  assert.deepEqual([pauses.take(400, 2_000), pauses.take(5_000, 2_000)], [400, 600]);
});

test("A pause counts as uncommitted until its entry is committed", () => {
  const pauses = new Pauses(1);
  pauses.jumped(1_000);
  const entry = entryWith(pauses.take(5_000, 2_000), 2);
  pauses.appended(entry);
  pauses.committed(entryWith(70, 1));
  assert.equal(pauses.uncommittedMs, 1_000, "an earlier leader's entry is not of this measure");
  pauses.committed(entry);
  assert.equal(pauses.uncommittedMs, 0);
});
