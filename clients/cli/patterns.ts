/** Finds prefixes that were typed as patterns. Redis and shells read `shop/*` as one. */
import type { Values } from "./arguments.ts";
import { COMMANDS, type CommandName } from "./commands.ts";

/** Returns a sentence for each prefix that ends with a star, which is an ordinary character. */
export function starsIn(
  name: CommandName,
  positionals: readonly string[],
  values: Values,
): readonly string[] {
  const { usage } = COMMANDS[name];
  const place = usage.split(" ").findIndex((word) => /^\[?PREFIX\]?$/u.test(word));
  const typed = values.prefix ? positionals[0] : positionals[place];
  const rights = (values.allow ?? []).map((text) => text.slice(text.indexOf(":") + 1));
  const prefixes = [...(typed === undefined || values.key ? [] : [typed]), ...rights];
  return prefixes
    .filter((prefix) => prefix.endsWith("*"))
    .map((prefix) => `${prefix} is a prefix, not a pattern; did you mean ${prefix.slice(0, -1)}?`);
}
