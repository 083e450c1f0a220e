/** Acknowledges and renews jobs by their ids, whoever holds them. */
import {
  type ByteString,
  encodeTransaction,
  keyIn,
  type Receipt,
  type StreamChange,
} from "../../../kv/index.ts";
import { keyScope } from "../../due/shown.ts";
import { queueViewOf } from "../../queue-list.ts";
import { collectionRefusedResponse } from "../collections/change-answer.ts";
import { submit } from "../keys/write.ts";
import { refuseHeaders } from "../request/json-fields.ts";
import { isAnswer, jsonAnswer, type PlainResponse } from "../response/answer.ts";
import { refuse, writeFailedResponse } from "../response/error-response.ts";
import type { Input, RouteCall } from "../routing/route.ts";
import { afterRead } from "./after-read.ts";
import { renewalOf, WORKERS } from "./jobs.ts";
import { takeJobs } from "./take-jobs.ts";

type Call = RouteCall<Input<ByteString, { readonly db: number; readonly forward: boolean }>>;

/** Such a queue was deleted since the worker looked, or has no claims without a deadline. */
const NO_JOBS: ReadonlySet<string> = new Set(["no-such-key", "no-such-group", "has-lanes"]);

export async function acknowledgeById(
  call: Call,
  ids: readonly ByteString[],
): Promise<PlainResponse> {
  const refusal = refuseHeaders(call.request);
  if (refusal !== undefined) return refuse(call.request, refusal);
  const count = await changeJobs(call, [
    { does: "delete", ids },
    { does: "acknowledge", group: WORKERS.group, ids },
  ]);
  return typeof count === "number" ? countAnswer(count) : count;
}

/** A job from a claim without receipts gets the visibility of that claim again. */
export async function renewById(call: Call, ids: readonly ByteString[]): Promise<PlainResponse> {
  const { gateway, param, query, request } = call;
  const refusal = refuseHeaders(request);
  if (refusal !== undefined) return refuse(request, refusal);
  const key = keyIn(query.db, param);
  const byVisibility = new Map<number, Receipt[]>();
  const others: ByteString[] = [];
  const unread = await afterRead(
    gateway,
    query.forward,
    () => [keyScope(key)],
    () => {
      const queue = queueViewOf(gateway, key);
      for (const id of ids) {
        const claim = queue?.claimWithoutReceipt(id);
        if (claim === undefined) others.push(id);
        else {
          const { visibilityMs, revision } = claim;
          byVisibility.set(visibilityMs, [
            ...(byVisibility.get(visibilityMs) ?? []),
            { id, revision },
          ]);
        }
      }
      return undefined;
    },
  );
  if (unread !== undefined) return unread;
  let count = others.length === 0 ? 0 : await changeJobs(call, [renewalOf(others)]);
  if (typeof count !== "number") return count;
  for (const [visibilityMs, receipts] of byVisibility) {
    const renewal = { does: "renew", receipts, visibilityMs } as const;
    const renewed = await takeJobs(gateway, key, renewal, query.forward);
    if (isAnswer(renewed)) return renewed;
    count += renewed.count;
  }
  return countAnswer(count);
}

function countAnswer(count: number): PlainResponse {
  return jsonAnswer(JSON.stringify({ count }));
}

/** Returns the count of the first change. */
async function changeJobs(
  { gateway, param, query }: Call,
  changes: readonly StreamChange<ByteString>[],
): Promise<number | PlainResponse> {
  const key = keyIn(query.db, param);
  const whenMet = changes.map((change) => ({ kind: "change-stream", key, change }) as const);
  const command = encodeTransaction({ compares: [], whenMet, otherwise: [] }, {});
  const outcome = await submit(gateway, command, query.forward);
  if (outcome.kind !== "applied") return writeFailedResponse(outcome);
  const { result } = outcome;
  if (result.kind === "refused" && !NO_JOBS.has(result.reason))
    return collectionRefusedResponse(result);
  const first =
    result.kind === "transaction" && result.results !== "omitted" ? result.results[0] : undefined;
  return first?.kind === "elements" ? first.count : 0;
}
