import assert from "node:assert/strict";
import { test } from "node:test";
import { SeededRandom } from "../../../../raft/index.ts";
import { encodePut } from "../../../kv/index.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { drawKey } from "./random-key.ts";

async function drawn(keys: readonly string[], draws: number): Promise<ReadonlyMap<string, number>> {
  const gateway = new FakeGateway();
  for (const key of keys) {
    gateway.submit(
      { command: encodePut({ key, value: "", type: "text" }), forward: true },
      () => {},
    );
  }
  await new Promise((resolve) => setImmediate(resolve));
  const random = new SeededRandom(7);
  const counts = new Map<string, number>();
  for (let left = draws; left > 0; left -= 1) {
    const key = drawKey(gateway.reader, () => random.next()) ?? "";
    counts.set(key, (counts.get(key) ?? 0) + 1);
  }
  return counts;
}

test("keys that count up are equally likely", async () => {
  const keys = Array.from({ length: 1_000 }, (_, n) => `user:${`${n}`.padStart(6, "0")}`);
  const counts = await drawn(keys, 20_000);
  assert.equal(counts.size, 1_000);
  assert.ok(Math.max(...counts.values()) < 50, `${Math.max(...counts.values())} times the same`);
});

test("any key can be drawn, and nothing else", async () => {
  const keys = ["a", "aa", "aaa", "b", "b\xff\xff", "\xff\xff", "zebra", "user:1", "user:10", "\0"];
  const counts = await drawn(keys, 5_000);
  assert.deepEqual(new Set(counts.keys()), new Set(keys));
  assert.deepEqual([...(await drawn([], 1))], [["", 1]]);
});
