import assert from "node:assert/strict";
import { test } from "node:test";
import type { Lock } from "../../../clients/calls/lock.ts";
import { KvClientError } from "../../../clients/index.ts";
import { SeededRandom } from "../../../raft/index.ts";
import { StallingWorld } from "./stalling-clients.ts";

const TTL_MS = 3_000;
const PAUSES = 100;
const CLIENTS = 3;

/** Returns the lock tokens of all writes to the key, in order. */
function writtenTokens({ gateway }: StallingWorld): readonly number[] {
  const tokens: number[] = [];
  gateway.reader.changesAfter(0, (change) => {
    if (change.kind === "put") tokens.push(Number(change.record.copy().value.toString()));
    return true;
  });
  return tokens;
}

function isRising(tokens: readonly number[]): boolean {
  return tokens.every((token, at) => token >= (tokens[at - 1] ?? 0));
}

/**
 * Clients take a lock in turn and write its token. 100 times, the holder is stopped between two
 * writes until its lock has expired.
 */
async function takeTurns(isNamed: boolean) {
  const world = new StallingWorld();
  world.gateway.machine.apply(
    [{ type: "feature-level", group: 0, term: 1, index: 1, time: 1_000, level: 3 }],
    () => {},
  );
  const random = new SeededRandom(7);
  const fraction = (): number => random.below(2 ** 30) / 2 ** 30;
  let pauses = 0;
  let refused = 0;
  const turns = Array.from({ length: CLIENTS }, async () => {
    const client = world.client(fraction);
    const write = async (lock: Lock): Promise<void> => {
      const guard = isNamed ? { lock } : {};
      await client.kv.put("the/token", String(lock.token), guard);
    };
    while (pauses < PAUSES) {
      const turn = client.kv.lock(
        "a lock",
        async (lock) => {
          await write(lock);
          if (pauses >= PAUSES) return;
          pauses += 1;
          client.stall(TTL_MS + 1 + random.below(2 * TTL_MS));
          // The client does not check the signal, because it could be stopped between the check and
          // the write in any case.
          await write(lock);
        },
        { ttlMs: TTL_MS },
      );
      await turn.catch((error: unknown) => {
        assert.ok(error instanceof KvClientError && error.code === "LOCK_LOST", String(error));
        refused += 1;
      });
    }
    await client.kv.close();
  });
  await world.clock.settle(Promise.all(turns));
  return { tokens: writtenTokens(world), refused };
}

test("of 100 holders that are stopped for too long none writes after the next one", async () => {
  const { tokens, refused } = await takeTurns(true);
  assert.ok(isRising(tokens));
  assert.ok(new Set(tokens).size >= PAUSES, `${new Set(tokens).size} hand-overs`);
  assert.equal(refused, PAUSES);
});

test("a write that does not name its lock comes too late, and nobody notices", async () => {
  const { tokens, refused } = await takeTurns(false);
  assert.ok(!isRising(tokens));
  assert.equal(refused, 0);
});
