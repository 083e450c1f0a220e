/**
 * The budget: how much one command may do from feature level 6 on. It is a setting of the cluster,
 * so all replicas refuse the same commands.
 */
import type { Features } from "../../../platform/features.ts";
import { ENTRY_VALUE_BYTES_MAX, MIB, REPLY_BYTES_MAX } from "../../../platform/limits.ts";
import type { Excess, Refused } from "../../2-commands/results/result.ts";

interface Settings {
  setting(name: string): number | undefined;
}

export interface CommandBudget {
  /** The number of keys that a command may write or delete, and the number of elements. */
  readonly elementsMax: number;
  /** The size of the keys, values and elements that a command may write. */
  readonly bytesMax: number;
  /** From feature level 8 on, a single value may have `bytesMax`. */
  readonly hasLargeValues?: boolean;
  /** A lower limit on the strings that the current command grows. */
  readonly valueBytesMax?: number;
}

export const BUDGET_RECORDS = {
  elementsMax: "setting/command-elements-max",
  bytesMax: "setting/command-bytes-max",
} as const;
export const DEFAULT_BUDGET: CommandBudget = { elementsMax: 200_000, bytesMax: 32 * MIB };

export function budgetIn(system: Settings): CommandBudget {
  const elementsMax = system.setting(BUDGET_RECORDS.elementsMax);
  const bytesMax = system.setting(BUDGET_RECORDS.bytesMax);
  if (elementsMax === undefined && bytesMax === undefined) return DEFAULT_BUDGET;
  return {
    elementsMax: elementsMax ?? DEFAULT_BUDGET.elementsMax,
    bytesMax: bytesMax ?? DEFAULT_BUDGET.bytesMax,
  };
}

export function budgetAt({ hasLargeValues }: Features, system: Settings): CommandBudget {
  const budget = budgetIn(system);
  return hasLargeValues ? { ...budget, hasLargeValues } : budget;
}

/** Adds the limit that a command or a call carries, if it has one. */
export function withValueLimit(budget: CommandBudget, most: number | undefined): CommandBudget {
  return most === undefined ? budget : { ...budget, valueBytesMax: most };
}

/** Returns the size of the largest value that the log takes. */
export function largestValueOf({ hasLargeValues, bytesMax }: CommandBudget): number {
  return Math.max(ENTRY_VALUE_BYTES_MAX, hasLargeValues === true ? bytesMax : 0);
}

/**
 * Returns how many keys and elements a transaction or the effects of scripts may name, changed or
 * not. Every replica decodes all of them before its meter counts the first.
 */
export function namedMaxOf({ elementsMax }: CommandBudget): number {
  return 3 * Math.max(elementsMax, DEFAULT_BUDGET.elementsMax);
}

export const REPLY_EXCESS: Excess = { limit: "reply", most: REPLY_BYTES_MAX };

export function overBudget(excess: Excess): Refused {
  return { kind: "refused", reason: "over-budget", at: 0, excess };
}

/** Names the limit, and the setting that raises it. */
export function budgetText({ limit, most, amount }: Excess): string {
  const beyond = (unit: string): string =>
    amount === undefined
      ? `more than ${most} ${unit}`
      : `${amount} ${unit}, and the limit is ${most}`;
  const advice = (setting: string): string =>
    `nothing was done. Split it, or raise the limit: raft-kv settings ${setting}=N`;
  switch (limit) {
    case "elements":
      return `the command needs ${beyond("keys or elements")}; ${advice("command-elements")}`;
    case "bytes":
      return `the command writes ${beyond("bytes")}; ${advice("command-bytes")}`;
    case "examined":
      return `the command examines ${beyond("records")}; ${advice("command-elements")}`;
    case "memory":
      return `the command is too large for the memory of a node: ${beyond("bytes")}; nothing was done. Split it, or give the nodes more memory`;
    case "reply": {
      const orMemory = most < REPLY_BYTES_MAX ? ", or give the nodes more memory" : "";
      return `the reply has ${beyond("bytes")}; nothing was done. Ask for less at a time${orMemory}`;
    }
  }
}
