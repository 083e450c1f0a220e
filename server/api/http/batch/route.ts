/**
 * POST /v1/batch: independent calls in one request (docs/design/clients.md). Each call is answered
 * by the functions that answer it alone, so it has its own rights, limits, log entry and result.
 */
import * as z from "zod";
import { BATCH_PATH, BATCH_TYPE } from "../../../../clients/contract.ts";
import { answerAs } from "../direct/accelerator.ts";
import type { Answering } from "../response/answer.ts";
import { errorResponse } from "../response/error-response.ts";
import { andThen } from "../routing/awaitable.ts";
import { type AddedRoute, Resource } from "../routing/resource.ts";
import type { RouteCall } from "../routing/route.ts";
import { BatchAnswer } from "./answer.ts";
import { BATCH, BatchedRequest } from "./calls.ts";

const line = z
  .strictObject({
    call: z.int().describe("The position of the call in the batch, from 0."),
    status: z.int().describe("The status that the call would get alone, or 422 with SEND_ALONE."),
    retryAfter: z.int().optional().describe("In seconds, like the header Retry-After."),
    body: z.looseObject({}).optional().describe("The response."),
    text: z.string().optional().describe("Replaces body if the JSON has line breaks, or is large."),
    base64: z.string().optional().describe("Replaces body for a raw value."),
  })
  .describe("The response to one call.");

const NO_SUCH_CALL =
  "A batch takes the calls for one key, transactions, rate limits, leases and locks, and the adds and receipts of jobs.";

type RoutesOf = (target: string) => readonly AddedRoute[];

export function batchRoutes(routesOf: RoutesOf): Resource {
  const routes = new Resource("Keys");
  routes.addAccelerated(
    {
      method: "POST",
      path: BATCH_PATH,
      id: "batch",
      summary: "Send independent calls in one request",
      right: "token",
      carriesCalls: true,
      body: BATCH,
      answers: [
        {
          status: 200,
          says: "One line for each call, in the order in which the calls end.",
          content: { [BATCH_TYPE]: line },
        },
      ],
      errors: ["BAD_JSON"],
    },
    ({ deps, request: outer, body: { calls } }) => {
      const answer = new BatchAnswer(deps, outer, calls.length);
      for (const [at, call] of calls.entries()) {
        const request = new BatchedRequest(call, outer, answer);
        const answering = answerCall(routesOf, { deps, request });
        void andThen(answering, (response) => answer.add(at, request, response));
      }
      return answer.response;
    },
  );
  return routes;
}

function answerCall(
  routesOf: RoutesOf,
  { deps, request }: Pick<RouteCall, "deps" | "request">,
): Answering {
  const route = routesOf(request.target).find(({ method }) => method === request.method);
  if (route?.inBatch === true) return answerAs(route, deps, request);
  return errorResponse("SEND_ALONE", NO_SUCH_CALL);
}
