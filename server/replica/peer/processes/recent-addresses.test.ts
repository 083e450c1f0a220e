import assert from "node:assert/strict";
import { test } from "node:test";
import { RECENT_MAX, RECENT_MS, RecentAddresses } from "./recent-addresses.ts";

const NAME = "pod:9001";

test("attempts alternate between a name and its newest address, until that is too old", () => {
  let nowMs = 0;
  const recent = new RecentAddresses({ now: () => nowMs });
  const miss = (): string => {
    const chosen = recent.choose(NAME);
    recent.missed(NAME, chosen);
    return chosen;
  };
  recent.learn({ name: NAME, ip: "fd00::2", leftMs: RECENT_MS });
  recent.learn({ name: NAME, ip: "fd00::1", leftMs: RECENT_MS - 1 });
  assert.deepEqual([miss(), miss(), miss()], [NAME, "[fd00::2]:9001", NAME]);
  nowMs = RECENT_MS;
  assert.deepEqual([miss(), miss(), recent.all], [NAME, NAME, []]);
});

test("only names get an address, and only the latest names keep one", () => {
  const recent = new RecentAddresses({ now: () => 0 });
  for (const name of ["10.0.0.1:9001", "[::1]:9001", "localhost:9001", "-"]) {
    recent.learn({ name, ip: "10.0.0.2", leftMs: 1 });
  }
  recent.learn({ name: NAME, ip: "another-name", leftMs: 1 });
  assert.equal(recent.all.length, 0);
  for (let at = 0; at <= RECENT_MAX; at += 1) {
    recent.learn({ name: `pod${at}:9001`, ip: "10.0.0.2", leftMs: 1 });
  }
  assert.deepEqual([recent.all.length, recent.all[0]?.name], [RECENT_MAX, "pod1:9001"]);
});
