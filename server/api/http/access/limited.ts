/**
 * The answer if a token has reached its limits at this node. It is delayed (access/allowances.ts),
 * and costs almost nothing, because the request is not examined.
 */
import type { Clock } from "../../../../raft/index.ts";
import { LATE_MS } from "../../access/allowances.ts";
import type { Strangers } from "../../access/strangers.ts";
import type { Deps } from "../deps.ts";
import type { RequestView } from "../request/request-view.ts";
import type { PlainResponse } from "../response/answer.ts";
import { errorResponse } from "../response/error-response.ts";
import { closesConnection, RequestRefusal } from "../response/refusal.ts";

const TOO_MUCH = "This token has reached its limit at this node (GET /v1/tokens shows the limits).";
const TOO_MANY_GUESSES = "This address sent too many unknown tokens. Valid tokens still work.";
const TOO_MANY_WATCHES = "This token has the maximum number of open watches at this node.";

/** Returns undefined if the request is allowed, and counts it. */
export function tooMuch(
  { allowances, caller, clock }: Deps,
  request: RequestView,
): Promise<PlainResponse> | undefined {
  const allowance = allowances.of(caller);
  if (allowance === undefined) return undefined;
  const waitMs = allowance.take(clock.now());
  if (waitMs > 0) return late(request, TOO_MUCH, waitMs, clock);
  if (allowance.countsBytes) {
    request.whenCounted?.((bytes) => allowance.spend(bytes, clock.now()));
  }
  return undefined;
}

/** For an unknown token. Returns undefined if it may be looked up. */
export function tooManyGuesses(
  strangers: Strangers,
  address: string | undefined,
  request: RequestView,
  clock: Pick<Clock, "now" | "after">,
): Promise<PlainResponse> | undefined {
  const waitMs = address === undefined ? 0 : strangers.take(address, clock.now());
  return waitMs > 0 ? late(request, TOO_MANY_GUESSES, waitMs, clock) : undefined;
}

function late(
  request: RequestView,
  message: string,
  waitMs: number,
  clock: Pick<Clock, "after">,
): Promise<PlainResponse> {
  const answer = limitReached(request, message, Math.ceil(waitMs / 1_000));
  return new Promise((resolve) => clock.after(LATE_MS, () => resolve(answer)));
}

/** It is unknown when one of the open watches will end. */
export function tooManyWatches(request: RequestView): PlainResponse {
  return limitReached(request, TOO_MANY_WATCHES, 1);
}

function limitReached(request: RequestView, message: string, retryAfter: number): PlainResponse {
  const refusal = new RequestRefusal("LIMIT_REACHED", message);
  const close = closesConnection(refusal, request.awaitsContinue);
  return errorResponse(refusal.code, message, { retryAfter, close });
}
