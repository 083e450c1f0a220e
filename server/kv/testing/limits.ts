/** Limits of one command for tests, so that a few elements exceed them. */
import { type CommandLimits, FIXED_LIMITS } from "../3-execution/limits/limits.ts";

/** The limit on the size of removed elements equals the limit on the answer, as in production. */
export function commandLimitsWith(changes: Partial<CommandLimits>): CommandLimits {
  const limits = { ...FIXED_LIMITS, ...changes };
  return { ...limits, takenBytesMax: limits.answerBytesMax, elementBytesMax: limits.valueBytesMax };
}
