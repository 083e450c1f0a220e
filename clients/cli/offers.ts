/**
 * Finds the possible next words on a command line: commands, options, their values, and existing
 * keys. The shell uses it directly, and bash, zsh and fish through `raft-kv completion`.
 */

import { shown } from "../encoding/escapes.ts";
import type { KvClient } from "../kv-client.ts";
import type { OptionTexts } from "./commands.ts";
import { COMMANDS, COMMON_OPTIONS, isClientCommand, namesOf, optionOf } from "./commands.ts";
import type { Offer, OtherCommand } from "./context.ts";
import { INDEX_ACTIONS } from "./indexes.ts";
import { MEMBER_ACTIONS } from "./members.ts";
import { typedPrefix } from "./text.ts";
import { FINISH } from "./upgrade.ts";

/** How to find keys, and the time limit. */
export interface OfferContext {
  readonly client: Pick<KvClient, "listKeys">;
  readonly timeoutMs: number | undefined;
}

const KEYS_MAX = 100;
/** A short limit, because the user is waiting. */
const TIMEOUT_MS = 1_000;

/** `before` are the words before the one that begins with `typed`. */
export async function offersFor(
  before: readonly string[],
  typed: string,
  commands: readonly (Offer | OtherCommand)[],
  context: OfferContext,
): Promise<readonly Offer[]> {
  const offers = await allOffers(before, typed, commands, context);
  return offers.filter(({ word }) => word.startsWith(typed));
}

async function allOffers(
  [name, ...rest]: readonly string[],
  typed: string,
  commands: readonly (Offer | OtherCommand)[],
  context: OfferContext,
): Promise<readonly Offer[]> {
  if (name === undefined) return commands;
  if (name === "help") return rest.length === 0 ? commands : [];
  const other = commands.find(({ word }) => word === name);
  if (other !== undefined && "options" in other) return other.options;
  // Every line of a transaction in the shell has a key: `if KEY = VALUE`.
  if (!isClientCommand(name)) return rest.length === 0 ? await keysFor(typed, context) : [];
  const last = rest.at(-1) ?? "";
  const choices = choicesAfter(last);
  if (choices !== undefined) return choices;
  const { usage } = COMMANDS[name];
  const isFirst = rest.every((word, index) => word.startsWith("-") || takesValue(rest[index - 1]));
  if (isFirst && !typed.startsWith("-")) {
    if (/^\[?(?:KEY|PREFIX)\b/u.test(usage)) return await keysFor(typed, context);
    const words = usage.startsWith("SHELL") ? ["bash", "zsh", "fish"] : [];
    if (usage.startsWith("ACTION"))
      words.push(...(name === "index" ? INDEX_ACTIONS : MEMBER_ACTIONS));
    if (usage === "STEP") words.push(FINISH);
    if (words.length > 0) return words.map((word) => ({ word, summary: "" }));
  }
  const texts: OptionTexts = { ...COMMANDS[name].options, ...COMMON_OPTIONS };
  return namesOf(texts).map((each) => ({ word: `--${each}`, summary: texts[each] ?? "" }));
}

/** Returns the possible values after an option that needs one. */
function choicesAfter(word: string): readonly Offer[] | undefined {
  const option = optionOf(word);
  if (option === undefined || option.type === "boolean") return undefined;
  return (option.choices ?? []).map((choice) => ({ word: choice, summary: "" }));
}

function takesValue(word: string | undefined): boolean {
  return word !== undefined && optionOf(word)?.type === "string";
}

/** Reads from any node, because the newest writes are not worth a delay. */
async function keysFor(
  typed: string,
  { client, timeoutMs = TIMEOUT_MS }: OfferContext,
): Promise<readonly Offer[]> {
  try {
    const prefix = typedPrefix(typed);
    const options = { limit: KEYS_MAX, consistency: "stale", timeoutMs } as const;
    const { items } = await client.listKeys({ ...options, prefix });
    return items.map((key) => ({ word: shown(key), summary: "" }));
  } catch {
    // Without an answer, no keys are offered.
    return [];
  }
}
