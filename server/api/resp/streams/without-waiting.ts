/** XREAD and XREADGROUP without waiting: without BLOCK, in a transaction, or in a script. */

import type { ReadResult } from "../../../kv/index.ts";
import type { Follow, Queueable } from "../action.ts";
import { finish, type Rest } from "../execution/steps.ts";
import type { Reply } from "../wire/reply.ts";

export function withoutWaiting({ attempt, answerNone }: Follow): Queueable {
  const { operations, isWriting, understand, refusal } = attempt();
  const answer = (results: readonly ReadResult[], reply: Reply): Rest =>
    (understand(results) ?? answerNone)(reply);
  if (!isWriting) return { kind: "ask", operations, answer };
  return {
    kind: "write",
    step: {
      kind: "transaction",
      transaction: { compares: [], whenMet: operations, otherwise: [] },
    },
    refusals: {
      "no-such-group": (reply, at) => reply.error(refusal(at)),
      "no-such-key": (reply, at) => reply.error(refusal(at)),
    },
    answer: (result, reply) => {
      if (result.kind === "transaction" && result.results !== "omitted") {
        finish(answer(result.results, reply));
      }
    },
  };
}
