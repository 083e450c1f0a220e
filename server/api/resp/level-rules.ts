/**
 * What the port does differently in a cluster of an older feature level. This file has the rules of
 * today, and level-5/ those below level 6.
 */

import {
  type CommandBudget,
  DEFAULT_BUDGET,
  type KvReader,
  type Run,
  type Step,
} from "../../kv/index.ts";
import { featuresAt } from "../../platform/features.ts";
import type { Action, Bytes, Now, Write } from "./action.ts";
import { refusalOfKeys } from "./commands/description.ts";
import {
  type NodeLimits,
  overBudget,
  refusalOfStep,
  requestBudget,
} from "./connection/request-size.ts";
import { LEVEL_5_RULES } from "./level-5/level-rules.ts";
import type { RespLimits } from "./limits.ts";
import { type FlushedKeys, flushWhole } from "./parts/flush.ts";
import { type Sending, sendingOfPart } from "./parts/sending.ts";

export interface LevelRules {
  /** Checks a command before it is compiled. */
  readonly refusalOfWords: typeof refusalOfKeys;
  /** Checks a write before it is encoded. */
  refusalOfStep(step: Step<Bytes>, node: Pick<NodeLimits, "budget">): Now | undefined;
  /** Checks a MULTI with writes, in addition to the budget. */
  refusalOfTransaction(keyCount: number, bytes: number): Action | undefined;
  refusalOfWatch(keyCount: number, node: NodeLimits): Action | undefined;
  /** Returns undefined if the run that begins with `first` is encoded as usual. */
  sendingOf(first: Write, steps: Run<Bytes>): Sending | undefined;
  flush(keys: FlushedKeys, partKeysMax: number, featureLevel: number): Write;
  /** The size of the keys that SORT and similar commands may look up in a script. */
  scriptLookupBytesMax(limits: RespLimits): number;
}

const CURRENT_RULES: LevelRules = {
  refusalOfWords: refusalOfKeys,
  refusalOfStep,
  refusalOfTransaction: () => undefined,
  refusalOfWatch(amount, node) {
    const most = requestBudget(node).elementsMax;
    return amount > most ? overBudget({ limit: "elements", amount, most }) : undefined;
  },
  sendingOf: sendingOfPart,
  flush: flushWhole,
  scriptLookupBytesMax: (limits) => limits.keptBytesMax,
};

export function rulesAt(featureLevel: number): LevelRules {
  return featuresAt(featureLevel).hasBudget ? CURRENT_RULES : LEVEL_5_RULES;
}

/** Below level 6 a cluster has no budget, so the default one limits the size of requests. */
export function budgetOf({ budget }: Pick<KvReader, "budget">): CommandBudget {
  return budget ?? DEFAULT_BUDGET;
}
