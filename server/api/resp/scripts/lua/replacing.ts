/** Replaces parts of a script's text. `replaceAll` could not be ended among millions of matches. */

import type { ByteString } from "../../../../kv/index.ts";
import { JoinedText } from "./joined-text.ts";
import type { Lua } from "./lua.ts";

/** `pattern` is global, and matches no empty text. */
export function replaced(
  lua: Lua,
  text: ByteString,
  pattern: RegExp,
  replacementOf: (found: RegExpExecArray) => ByteString,
): ByteString {
  const result = new JoinedText(lua);
  let from = 0;
  pattern.lastIndex = 0;
  for (let found = pattern.exec(text); found !== null; found = pattern.exec(text)) {
    const replacement = replacementOf(found);
    lua.spend(1);
    lua.spendBytes(replacement.length);
    result.add(text.slice(from, found.index) + replacement);
    from = pattern.lastIndex;
  }
  return result.end(text.slice(from));
}
