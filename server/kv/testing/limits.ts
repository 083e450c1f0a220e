/** Limits of one command for tests, so that a few elements exceed them. */
import { type CommandLimits, FIXED_LIMITS } from "../3-execution/transaction/limits.ts";

/** Removed elements may take as much as the answer, as they do in production. */
export function commandLimitsWith(changes: Partial<CommandLimits>): CommandLimits {
  const limits = { ...FIXED_LIMITS, ...changes };
  return { ...limits, takenBytesMax: limits.answerBytesMax };
}
