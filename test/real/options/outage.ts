/** Shows by the expiry of one key whether a cluster has counted the time of an outage. */
import assert from "node:assert/strict";
import type { Door } from "./doors.ts";
import { eventually } from "./expectations.ts";
import { get, put } from "./writes.ts";

/** Longer than any process stalls. */
export const OUTAGE_MS = 2_000;

async function dueMsAt(door: Door): Promise<number> {
  const { expiresAt } = await get(door, "expiring");
  assert.ok(expiresAt !== undefined, "the key has lost its expiry");
  return expiresAt;
}

/** Resolves with the wall-clock time at which the key is due. */
export async function putExpiring(door: Door): Promise<number> {
  await put(door, "expiring?ttl=1h");
  return await dueMsAt(door);
}

/** Resolves with how much later than `dueMs` the key is due now. */
async function lateMsOf(door: Door, dueMs: number): Promise<number> {
  return (await dueMsAt(door)) - dueMs;
}

export async function assertOutageCounts(door: Door, dueMs: number): Promise<void> {
  await eventually(
    "the key is due when it was before the outage",
    async () => (await lateMsOf(door, dueMs)) < OUTAGE_MS / 2,
  );
}

export async function assertOutageIgnored(door: Door, dueMs: number): Promise<void> {
  // A leader counts an outage before its first write.
  await put(door, "later");
  const lateMs = await lateMsOf(door, dueMs);
  assert.ok(lateMs > OUTAGE_MS / 2, `the key is due ${lateMs} ms later than before the outage`);
}
