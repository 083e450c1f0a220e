/** Common parts of the calls for leases and locks, each of which is one command. */
import type * as z from "zod";
import type { KvReader, KvResult } from "../../../kv/index.ts";
import { NO_KEYS } from "../../due/shown.ts";
import type { Gateway } from "../../gateway.ts";
import { readOf, runRead } from "../keys/read.ts";
import { type ForwardedCall, submit } from "../keys/write.ts";
import { limitOf, readQuery } from "../request/parameters.ts";
import { type Answering, jsonAnswer, type PlainResponse, readHeaders } from "../response/answer.ts";
import {
  commandRefusedResponse,
  errorResponse,
  internalErrorResponse,
  writeFailedResponse,
} from "../response/error-response.ts";
import type { RouteCall } from "../routing/route.ts";

type ResultOf<Kind> = Extract<KvResult, { readonly kind: Kind }>;

/** Resolves with the result of the expected kind, or with the answer to a failure. */
export async function coordinate<Kind extends KvResult["kind"]>(
  { gateway, query }: Pick<ForwardedCall, "gateway" | "query">,
  command: Uint8Array,
  kind: Kind,
): Promise<ResultOf<Kind> | PlainResponse> {
  const outcome = await submit(gateway, command, query.forward);
  if (outcome.kind !== "applied") return writeFailedResponse(outcome);
  const { result } = outcome;
  if (result.kind !== "refused") return isOfKind(result, kind) ? result : internalErrorResponse();
  return result.reason === "lock-lost"
    ? errorResponse("LOCK_LOST", "The lock is not held under this token.")
    : commandRefusedResponse(result);
}

function isOfKind<Kind>(result: KvResult, kind: Kind): result is ResultOf<Kind> {
  return result.kind === kind;
}

export const heldQuery = readQuery.extend({ limit: limitOf("results", 100, 1_000) });

/** Requests one more than is shown, to find out whether there are more. */
export function listHeld(
  { gateway, query }: RouteCall<{ readonly query: z.output<typeof heldQuery> }>,
  name: string,
  find: (reader: KvReader, limit: number) => readonly object[],
): Answering {
  const { limit } = query;
  return runRead(gateway, readOf(query, NO_KEYS), (reader, used) => {
    const found = find(reader, limit + 1);
    const { revision } = reader;
    const body = { [name]: found.slice(0, limit), revision, more: found.length > limit };
    return jsonAnswer(JSON.stringify(body), readHeaders(revision, used));
  });
}

export function leftMs({ clocks }: Gateway, expiresAt: number): number {
  return Math.max(0, expiresAt - clocks.clusterTime);
}
