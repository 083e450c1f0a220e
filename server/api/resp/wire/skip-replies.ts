/** Finds the ends of encoded replies without decoding them. */
import type { ByteString } from "../../../kv/index.ts";

/** Returns the end of `count` replies, which may be cut off, and the first error within them. */
export function skipReplies(
  text: ByteString,
  from: number,
  count: number,
): { readonly end: number; readonly error: string | undefined } {
  let at = from;
  let error: string | undefined;
  for (let left = count; left > 0; left -= 1) {
    const end = text.indexOf("\r\n", at);
    if (end === -1) break;
    const type = text[at] ?? "";
    const line = text.slice(at + 1, end);
    at = end + 2;
    if (type === "-") error ??= line;
    else if (line === "-1") continue;
    else if ("$=".includes(type)) at += Number(line) + 2;
    else if ("*~>%".includes(type)) left += Number(line) * (type === "%" ? 2 : 1);
  }
  return { end: at, error };
}
