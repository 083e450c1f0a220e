/** Below feature level 6 there is no budget and no long work. Writes have lower, fixed limits. */

import { type ByteString, encodeRun, type Run } from "../../../kv/index.ts";
import { featuresAt } from "../../../platform/features.ts";
import { type Action, type Bytes, beyondLimit, fail, type Write } from "../action.ts";
import {
  type CommandDescription,
  lastKeyOf,
  refusalOfKeys,
  refusalOfStoredKey,
} from "../commands/description.ts";
import { GUARANTEED_REQUEST } from "../connection/request-size.ts";
import type { LevelRules } from "../level-rules.ts";
import { type FlushedKeys, flushWrite } from "../parts/flush.ts";
import { inParts } from "../parts/in-parts.ts";
import { type Sending, sendingOfPart } from "../parts/sending.ts";

const { argumentsMax, keysMax, bytesMax } = GUARANTEED_REQUEST;
const SCRIPT_LOOKUP_BYTES_MAX = 16 * 1024 * 1024;

/** `apply` checks the limit on comparisons only from the second step on. */
const NO_STEP = {
  kind: "transaction",
  transaction: { compares: [], whenMet: [], otherwise: [] },
} as const;

export const LEVEL_5_RULES: LevelRules = {
  refusalOfWords: (words, command, level, isLogged) =>
    refusalOfCounts(words, command, level) ?? refusalOfKeys(words, command, level, isLogged),
  refusalOfStep: () => undefined,
  refusalOfTransaction(keyCount, bytes) {
    if (bytes > bytesMax) return fail("ERR the transaction is too large");
    return keyCount > keysMax
      ? fail(`ERR a transaction can have at most ${keysMax} keys`)
      : undefined;
  },
  refusalOfWatch: (keyCount) =>
    keyCount > keysMax ? fail(`ERR a connection can watch at most ${keysMax} keys`) : undefined,
  sendingOf: (first, steps) => sendingOfPart(first) ?? sendingBehindEmptyStep(first, steps),
  flush: flushInParts,
  scriptLookupBytesMax: () => SCRIPT_LOOKUP_BYTES_MAX,
};

function refusalOfCounts(
  words: readonly ByteString[],
  command: CommandDescription,
  featureLevel: number,
): Action | undefined {
  if (command.flags.includes("readonly")) return undefined;
  if (words.length > argumentsMax) {
    return beyondLimit(`ERR a command can have at most ${argumentsMax} arguments`);
  }
  const [first, , step] = command.keys;
  if (first === 0 || (lastKeyOf(words, command) - first) / step < keysMax) return undefined;
  return (
    refusalOfStoredKey(words, command, featureLevel) ??
    beyondLimit(`ERR a command can have at most ${keysMax} keys`)
  );
}

/** If only the empty step has a result, the log has stopped because `first` compares too much. */
function sendingBehindEmptyStep(first: Write, steps: Run<Bytes>): Sending | undefined {
  const whenTooLong = first.parts?.whenTooLong;
  if (whenTooLong === undefined) return undefined;
  const ofSteps: Sending["ofSteps"] = (results) => {
    if (results.length === 1) whenTooLong();
    return results.slice(1);
  };
  return { command: encodeRun([NO_STEP, ...steps], {}), ofSteps };
}

function flushInParts(keys: FlushedKeys, partKeysMax: number, featureLevel: number): Write {
  const collections = featuresAt(featureLevel).hasCollections
    ? { withCollections: true }
    : undefined;
  const part = { kind: "delete-range", ...keys, limit: partKeysMax, ...collections } as const;
  return inParts(flushWrite(part), { rest: () => part, stopsRun: false });
}
