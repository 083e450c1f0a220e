/** Makes the limits of one command a parameter of tests, so that a few elements exceed them. */
import { COMMAND_LIMITS, type CommandLimits, PAGED_LIMITS } from "../transaction/limits.ts";

export type { CommandLimits };

const PRODUCTION_LIMITS: CommandLimits = { ...COMMAND_LIMITS };

/**
 * The limits hold for every state machine of this process until the next call. Without an argument,
 * the limits of production return.
 */
export function setCommandLimits(limits: Partial<CommandLimits> = {}): void {
  Object.assign(COMMAND_LIMITS, PRODUCTION_LIMITS, limits);
  const { keysMax, elementsMax, comparedMax, answerBytesMax } = COMMAND_LIMITS;
  const taken = { takenBytesMax: answerBytesMax };
  Object.assign(COMMAND_LIMITS, taken);
  Object.assign(PAGED_LIMITS, { keysMax, elementsMax, comparedMax, answerBytesMax }, taken);
}
