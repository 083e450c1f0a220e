/** Makes the limits of one command a parameter of tests, so that a few elements exceed them. */
import {
  type CommandLimits,
  LEVEL_5_LIMITS,
  PAGED_LIMITS,
} from "../3-execution/transaction/limits.ts";

export type { CommandLimits };

const PRODUCTION_LIMITS: CommandLimits = { ...LEVEL_5_LIMITS };

/**
 * The limits hold for every state machine of this process until the next call. Without an argument,
 * the limits of production return.
 */
export function setCommandLimits(limits: Partial<CommandLimits> = {}): void {
  Object.assign(LEVEL_5_LIMITS, PRODUCTION_LIMITS, limits);
  const { keysMax, elementsMax, comparedMax, answerBytesMax } = LEVEL_5_LIMITS;
  const taken = { takenBytesMax: answerBytesMax };
  Object.assign(LEVEL_5_LIMITS, taken);
  Object.assign(PAGED_LIMITS, { keysMax, elementsMax, comparedMax, answerBytesMax }, taken);
}
