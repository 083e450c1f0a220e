/** Checks bodies that must be JSON before they are used. */
import { JsonCheck } from "../../../kv/index.ts";
import type { SlicedWork } from "../../../platform/sliced-work.ts";
import { RequestRefusal } from "../response/refusal.ts";

/** How much JSON text is checked in one step, which takes a few hundred microseconds. */
const JSON_PORTION_BYTES = 32 * 1024;

/** Some editors on Windows write it before the text. It is not part of JSON. */
const BYTE_ORDER_MARK = Buffer.from("\uFEFF");

export function withoutMark(body: Buffer): Buffer {
  const { length } = BYTE_ORDER_MARK;
  return BYTE_ORDER_MARK.equals(body.subarray(0, length)) ? body.subarray(length) : body;
}

/**
 * Returns the body without a byte order mark. Checks a short text at once, and a longer one over
 * several passes of the event loop.
 */
export function checkJson(
  work: SlicedWork,
  body: Buffer,
  done: (json: Buffer | RequestRefusal) => void,
): void {
  const json = withoutMark(body);
  const check = new JsonCheck(json);
  const step = (): boolean => {
    const verdict = check.advance(JSON_PORTION_BYTES);
    if (verdict === "more") return false;
    done(verdict === "valid" ? json : badJson(verdict.message));
    return true;
  };
  if (!step()) work.add(step);
}

function badJson(reason: string): RequestRefusal {
  return new RequestRefusal("BAD_JSON", `The body was sent as JSON and is invalid: ${reason}.`);
}
