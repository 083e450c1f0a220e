import assert from "node:assert/strict";
import { test } from "node:test";
import {
  commandCount,
  encodeCommands,
  forEachCommand,
  leasesEndByOf,
  trailerOf,
  wallClockOf,
} from "./command-list.ts";

const WALL_MS = 1_797_000_000_123.5;

function commandsIn(data: Uint8Array): readonly Uint8Array[] {
  const commands: Uint8Array[] = [];
  forEachCommand(data, (command, ordinal) => {
    assert.equal(ordinal, commands.length);
    commands.push(Uint8Array.from(command));
  });
  return commands;
}

test("a list gives back its commands, empty and long ones too", () => {
  const lists = [
    [],
    [Uint8Array.of()],
    [Uint8Array.of(1, 2), Uint8Array.of(), new Uint8Array(70_000).fill(7), Uint8Array.of(2)],
    Array.from({ length: 700 }, (_, at) => Uint8Array.of(at)),
  ];
  for (const commands of lists) {
    const data = encodeCommands(commands, WALL_MS);
    assert.equal(commandCount(data), commands.length);
    assert.deepEqual(commandsIn(data), commands);
    const place = { group: 0, term: 1, index: 1, time: 0 } as const;
    assert.equal(wallClockOf({ ...place, type: "command", data }), WALL_MS);
  }
});

test("A trailer changes neither the commands nor the times of a list", () => {
  const commands = [Uint8Array.of(1, 2), Uint8Array.of()];
  const trailer = Uint8Array.of(7, 8, 9);
  for (const leasesEndBy of [undefined, 40]) {
    const data = encodeCommands(commands, WALL_MS, leasesEndBy, trailer);
    const entry = { group: 0, term: 1, index: 1, time: 50, type: "command", data } as const;
    assert.deepEqual([commandsIn(data), trailerOf(data)], [commands, trailer]);
    assert.deepEqual([wallClockOf(entry), leasesEndByOf(entry)], [WALL_MS, leasesEndBy ?? 50]);
    assert.equal(trailerOf(encodeCommands(commands, WALL_MS, leasesEndBy)), undefined);
  }
  assert.equal(trailerOf(Uint8Array.of(1, 2, 3)), undefined);
});

test("a payload of an earlier build is one command", () => {
  const data = Uint8Array.of(1, 2, 3);
  assert.equal(commandCount(data), 1);
  assert.deepEqual(commandsIn(data), [data]);
});

test("a list that is cut off or goes on is no list", () => {
  const data = encodeCommands([Uint8Array.of(1, 2, 3)], WALL_MS);
  for (const damaged of [data.subarray(0, -1), Uint8Array.of(...data, 0)]) {
    assert.throws(() => commandsIn(damaged), /ends where its entry does/u);
  }
});

test("a list writes every byte of the memory that its host gives it", () => {
  const used = (bytes: number): Uint8Array => new Uint8Array(bytes).fill(0xff);
  const commands = [Uint8Array.of(1, 2), new Uint8Array()];
  for (const leasesEndBy of [undefined, 5]) {
    for (const trailer of [undefined, Uint8Array.of(9)]) {
      const given = [commands, WALL_MS, leasesEndBy, trailer] as const;
      assert.deepEqual(encodeCommands(...given, used), encodeCommands(...given));
    }
  }
});
