import assert from "node:assert/strict";
import { test } from "node:test";
import { spareConnections } from "../platform/places.ts";
import { shareFiles } from "./open-files.ts";

const DEFAULTS = { members: 3, ports: 3, connections: undefined, watches: undefined };

test("clients get what the limit on open files leaves beside the log and the peers", () => {
  for (const members of [1, 3, 5]) {
    for (const ports of [1, 2, 3]) {
      for (const limit of [512, 1_024, 4_096, 8_192, 16_384, 65_536]) {
        const { connections, watches } = shareFiles(limit, { ...DEFAULTS, members, ports });
        const used = ports * (connections + spareConnections(connections)) + watches;
        assert.ok(used + 48 + 8 * members <= limit, `${limit}`);
        assert.ok(connections >= Math.min(limit / 8, 1_024) && watches > 1, `${limit}`);
      }
    }
  }
  assert.deepEqual(shareFiles(20, DEFAULTS), { connections: 1, watches: 1, isShort: true });
});

test("each port has 10,000 connections where the files permit", () => {
  for (const limit of [undefined, 65_536]) {
    const all = { connections: 10_000, watches: 10_000, isShort: false };
    assert.deepEqual(shareFiles(limit, DEFAULTS), all);
  }
});

test("watches come after the first 1,024 connections of each port, or after those of a setting", () => {
  const some = shareFiles(8_192, DEFAULTS);
  assert.ok(some.connections === 1_024 && some.watches > 4_000 && some.isShort);
  const more = shareFiles(16_384, DEFAULTS);
  assert.ok(more.connections > 2_000 && more.watches === 10_000 && !more.isShort);
  assert.equal(shareFiles(8_192, { ...DEFAULTS, connections: 2_000 }).connections, 2_000);
});
