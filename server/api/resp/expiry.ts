/**
 * The expiry options of commands: `EX`, `PX`, `EXAT`, `PXAT`. Points in time are converted to
 * durations with this node's wall clock, since the log has its own time.
 */
import type { ByteString, Clocks, Expiry } from "../../kv/index.ts";
import { type Action, beyondLimit, fail, NOT_AN_INTEGER } from "./action.ts";
import { safeInteger } from "./numbers.ts";

interface Unit {
  readonly ms: number;
  readonly isMoment: boolean;
}

export const SECONDS: Unit = { ms: 1_000, isMoment: false };
export const MILLISECONDS: Unit = { ms: 1, isMoment: false };
export const UNIX_SECONDS: Unit = { ms: 1_000, isMoment: true };
export const UNIX_MILLISECONDS: Unit = { ms: 1, isMoment: true };

export const EXPIRY_OPTIONS: Readonly<Record<string, Unit>> = {
  EX: SECONDS,
  PX: MILLISECONDS,
  EXAT: UNIX_SECONDS,
  PXAT: UNIX_MILLISECONDS,
};

/** A very distant time, which keeps deadlines well below 2^53. */
const TTL_MS_MAX = 2 ** 50;

/** Returns the duration from now, which may be negative, or an error reply. */
export function durationOf(
  text: ByteString | undefined,
  unit: Unit,
  clocks: Clocks,
  command: string,
): number | Action {
  const amount = safeInteger(text);
  if (amount === undefined) return NOT_AN_INTEGER;
  const ms = amount * unit.ms - (unit.isMoment ? clocks.wallTimeMs : 0);
  return Math.abs(ms) > TTL_MS_MAX ? beyondLimit(invalidText(command)) : ms;
}

export function invalidExpiry(command: string): Action {
  return fail(invalidText(command));
}

function invalidText(command: string): string {
  return `ERR invalid expire time in '${command}' command`;
}

/** Returns the expiry of a write. A record that has already expired lives for a moment. */
export function expiryIn(ms: number): Expiry {
  return { kind: "ttl", ttlMs: Math.max(1, Math.ceil(ms)) };
}
