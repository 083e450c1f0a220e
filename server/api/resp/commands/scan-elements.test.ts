/** HSCAN, SSCAN and ZSCAN that go on at other nodes, in collections of many replies' size. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { CollectionKind } from "../../../kv/index.ts";
import { evaluate } from "../execution/found.ts";
import { finish } from "../execution/steps.ts";
import { RESP_LIMITS } from "../limits.ts";
import { Talker } from "../testing/talker.ts";
import { Reply } from "../wire/reply.ts";
import { scanElements } from "./scan-elements.ts";

const NAMES = Array.from({ length: 40 }, (_, at) => `name${10 + at}`);
const ADDING = {
  hash: ["HSET", "k", ...NAMES.flatMap((name) => [name, "v"])],
  set: ["SADD", "k", ...NAMES],
  "sorted-set": ["ZADD", "k", ...NAMES.flatMap((name) => ["1", name])],
} as const;

/** Returns three nodes with the same data, each of which remembers only its own cursors. */
async function nodesWith(of: CollectionKind & keyof typeof ADDING) {
  const talker = new Talker();
  await talker.command(...ADDING[of]);
  const reader = talker.gateway.reader.withCollections.pausable({
    ...RESP_LIMITS,
    cursorPageBytes: 600,
  });
  const commands = [1, 2, 3].map(() => scanElements(of, ({ name }) => [name]));
  const scan = (node: number, cursor: string) => {
    const action = commands[node]?.(["k", cursor]);
    assert(action?.kind === "ask");
    const reply = new Reply();
    const found = finish(evaluate(reader, action.operations));
    assert(!("kind" in found));
    action.answer(found, reply);
    const [, , next = "", ...lines] = reply.take().split("\r\n");
    return { next, names: lines.filter((line) => line.startsWith("name")) };
  };
  const scanFrom = (first: string, nodeOf: (call: number) => number): readonly string[] => {
    const seen: string[] = [];
    for (let cursor = first, call = 0; call === 0 || cursor !== "0"; call += 1) {
      assert.ok(call < 200, "the scan ends");
      const { next, names } = scan(nodeOf(call), cursor);
      seen.push(...names);
      cursor = next;
    }
    return seen;
  };
  return { talker, scan, scanFrom };
}

for (const of of ["hash", "set", "sorted-set"] as const) {
  test(`a scan of a ${of} returns each element once, at whichever nodes`, async () => {
    for (const nodeOf of [(call: number) => call % 3, (call: number) => (call < 4 ? 0 : 1)]) {
      const { scanFrom } = await nodesWith(of);
      assert.deepEqual(scanFrom("0", nodeOf), NAMES);
    }
  });
}

test("a scan begins again at another node if the element of its cursor is gone", async () => {
  const { talker, scan, scanFrom } = await nodesWith("set");
  const { next, names } = scan(0, "0");
  const gone = names.at(-1) ?? "";
  await talker.command("SREM", "k", gone);
  assert.deepEqual(
    scanFrom(next, () => 1),
    NAMES.filter((name) => name !== gone),
  );
});
