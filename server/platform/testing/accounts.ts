/** Accounts of memory that tests can fill with little data. */
import type { Clock } from "../../../raft/index.ts";
import { ACCOUNT_LIMITS, type Holding, MemoryAccount, USES, type Use } from "../memory-account.ts";

/** The reserve is as large as the limit. */
export function accountOf(
  clock: Pick<Clock, "after" | "now">,
  bytes: number = ACCOUNT_LIMITS.bytes,
  patienceMs: number = ACCOUNT_LIMITS.patienceMs,
): MemoryAccount {
  return new MemoryAccount(clock, { bytes, reserveBytes: bytes, patienceMs });
}

/** Fills the account up to its limit for a client that cannot be shed. */
export function fill(account: MemoryAccount, use: Use): Holding {
  const holding = account.open(use);
  holding.add(account.limits.bytes);
  return holding;
}

/** Returns the uses that hold memory, or that have returned more than they took. */
export function heldUses(account: MemoryAccount): readonly Use[] {
  return USES.filter((use) => account.bytesOf(use) !== 0);
}
