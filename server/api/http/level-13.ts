/**
 * Serves at feature level 13 what the client needs of level 14, because an embedded program gets
 * the new client and the new node at once. Delete this file, and `complete` in keys/write.ts, when
 * level 13 is no longer served.
 *
 * A request still has one command with its session, so it is applied at most once. Its retry may
 * come after the raise, and then gets a result of level 13. So results are completed at any level.
 */
import { scopesOfTransaction, type Transaction } from "../../kv/index.ts";
import { readShowing } from "../due/shown.ts";
import { runRead } from "./keys/read.ts";
import type { Completion, WriteCall } from "./keys/write.ts";

/**
 * A worker needs the failed conditions of a job's transaction. That has no `else`, so it has changed
 * nothing, and could as well have come at the moment of a later read of its conditions.
 */
export function namingConditions(
  { gateway }: Pick<WriteCall, "gateway">,
  { compares, whenMet, otherwise }: Transaction,
): Completion | undefined {
  if (compares.length === 0 || otherwise.length > 0) return undefined;
  if (!whenMet.some(({ kind }) => kind === "acknowledge-job")) return undefined;
  const conditions: Transaction = { compares, whenMet: [], otherwise: [] };
  const read = readShowing(() => scopesOfTransaction(conditions));
  return (result, answer) => {
    if (result.kind !== "transaction" || result.succeeded || result.failed) return answer(result);
    return runRead(gateway, read, (reader) => {
      const now = reader.evaluate(conditions);
      const failed = now.kind === "transaction" ? now.failed : undefined;
      return answer(failed === undefined ? result : { ...result, failed });
    });
  };
}
