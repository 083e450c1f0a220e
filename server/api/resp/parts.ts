/**
 * Commands that remove more than one command of the log may: FLUSHALL, XTRIM, ZREMRANGEBY… and
 * others. They are sent in parts, between which other clients can write. Once a part is done, no
 * reply says that nothing was.
 */
import type { StepResult } from "../../kv/index.ts";
import type { Write } from "./action.ts";
import { UNKNOWN } from "./refusals.ts";
import type { Reply } from "./reply.ts";

/** Returns the step that goes on where the parts until now have ended. */
type Rest = (removed: number) => Write["step"];

/** Without `rest`, the same step is repeated. The reply gets the count of all parts. */
export function inParts(write: Write, rest: Rest = () => write.step): Write {
  let first: StepResult | undefined;
  let removed = 0;
  const interrupted = (text: string, reply: Reply): void => {
    const [cause] = text.replace(/^ERR /u, "").split(";");
    const partly = `ERR the command is only partly done: it removed ${removed}, and then: ${cause}`;
    reply.error(first === undefined || text === UNKNOWN ? text : partly);
  };
  return {
    ...write,
    get step() {
      return first === undefined ? write.step : rest(removed);
    },
    isOver: (result) => {
      if (!("isMore" in result) || result.isMore !== true) return true;
      first ??= result;
      removed += countOf(result);
      return false;
    },
    answer: (result, reply) => {
      const begun = first ?? result;
      const count = removed + countOf(result);
      write.answer(begun.kind === "elements" ? { ...begun, count } : begun, reply);
    },
    get refusals() {
      return first === undefined ? (write.refusals ?? {}) : {};
    },
    failed: interrupted,
  };
}

function countOf(result: StepResult): number {
  if (result.kind === "deleted") return result.deleted;
  return result.kind === "elements" ? result.count : 0;
}
