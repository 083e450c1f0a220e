/**
 * The answers to changes of collections. They follow from the results alone, so that
 * `GET /v1/requests/{key}`, which does not know the call, shows the same answer.
 */
import {
  type KvResult,
  type OperationResult,
  type Refused,
  type TransactionDone,
  textOfId,
} from "../../../kv/index.ts";
import { COMMAND_BYTES_MAX } from "../../../platform/limits.ts";
import type { WriteOutcome } from "../../../replica/outcome.ts";
import { jobResultJson, receiptsAnswer } from "../queues/jobs.ts";
import { jsonAnswer, type PlainResponse, writeHeaders } from "../response/answer.ts";
import {
  commandRefusedResponse,
  conditionFailedResponse,
  errorResponse,
} from "../response/error-response.ts";

/**
 * A change of a collection, a new job, a use of receipts, a transaction that adds jobs, or a call
 * that limits, pauses or cancels jobs.
 */
export type Changes = "collection" | "queue" | "receipts" | "jobs" | "control";

const OF_COLLECTIONS: ReadonlySet<OperationResult["kind"]> = new Set([
  "elements",
  "changed",
  "described",
]);

const FORGOTTEN = "The call was executed, but which receipts were valid is no longer remembered.";
const UNCOUNTED = "The call was executed, but its result is no longer remembered.";
const PARTLY_CHANGED =
  "The stream reached a limit during the change, so the change is only partly applied.";

/** The leader refuses a change that would meet a limit of its stream half-way. */
export function dryRunAnswer(
  outcome: WriteOutcome,
  command: Uint8Array,
): PlainResponse | undefined {
  if (outcome.kind !== "not-applied" || outcome.reason !== "too-large") return undefined;
  // A command that is too long has the same reason, so the size tells the two apart.
  if (command.length > COMMAND_BYTES_MAX) return undefined;
  return errorResponse(
    "TOO_MANY_KEYS",
    "The stream would exceed the maximum number of groups (1,000) or of consumers in a group (20,000), or the highest id. Nothing changed.",
  );
}

/** Returns undefined if the result is not that of a collection. */
export function changeAnswer(
  result: KvResult,
  changes: Changes | undefined,
): PlainResponse | undefined {
  switch (result.kind) {
    case "transaction": {
      if (changes === "jobs") return undefined;
      const { results } = result;
      const isOwn =
        changes !== undefined || (results !== "omitted" && results.some(isOfCollection));
      return isOwn ? changedAnswer(result) : undefined;
    }
    // Only the calls of a queue are single operations.
    case "changed":
      return jsonAnswer("{}");
    case "elements":
      if (result.items.length === 0)
        return jsonAnswer(JSON.stringify({ count: result.count, more: result.isMore }));
      return receiptsAnswer(result.items) ?? jsonAnswer(JSON.stringify({ id: idsIn(result)[0] }));
    case "record":
      if (changes === "control") return errorResponse("OUTCOME_UNKNOWN", UNCOUNTED);
      if (changes === "receipts") return errorResponse("OUTCOME_UNKNOWN", FORGOTTEN);
      return changes === "queue" ? jsonAnswer('{"omitted":"id"}') : undefined;
    case "refused":
      // Other limits may be those of the transaction's values.
      if (changes === "jobs" && result.reason !== "wrong-type") return undefined;
      return changes === undefined ? undefined : collectionRefusedResponse(result);
    default:
      return undefined;
  }
}

function isOfCollection(result: OperationResult): boolean {
  return OF_COLLECTIONS.has(result.kind) && jobResultJson(result) === undefined;
}

function changedAnswer({ succeeded, revision, results }: TransactionDone): PlainResponse {
  const [, source] = results === "omitted" ? [] : results;
  if (!succeeded && source?.kind === "described" && source.record === undefined) {
    return errorResponse("NOT_FOUND", "The key in moveFrom does not exist. Nothing changed.");
  }
  if (!succeeded) return conditionFailedResponse(revision);
  const headers = writeHeaders(revision);
  if (results === "omitted")
    return jsonAnswer(`{"revision":${revision},"omitted":"results"}`, headers);
  // The placeholder of a list, which a description precedes, is added and removed (change-body.ts).
  let length = 0;
  let changed = results.length > 1 && results[0]?.kind === "described" ? -2 : 0;
  for (const result of results) {
    // Only a remembered answer of release 0.3.0 has this, whose leader did not try a change first.
    if (result.kind === "refused") return errorResponse("OUTCOME_UNKNOWN", PARTLY_CHANGED);
    if (result.kind === "changed") changed += result.created + result.changed;
    if (result.kind === "elements") changed += result.count;
    if (result.kind === "described") length = result.record?.collection?.length ?? 0;
  }
  const ids = results.flatMap(idsIn);
  return jsonAnswer(
    JSON.stringify({ revision, length, changed, ids: ids.length > 0 ? ids : undefined }),
    headers,
  );
}

function idsIn(result: OperationResult): readonly string[] {
  if (result.kind !== "elements") return [];
  return result.items.flatMap((item) => (item === undefined ? [] : [textOfId(item.name)]));
}

export function collectionRefusedResponse(refused: Refused): PlainResponse {
  switch (refused.reason) {
    case "wrong-type":
      return errorResponse(
        "WRONG_TYPE",
        "The key has a value or a collection of another type. Nothing changed.",
      );
    case "out-of-range":
    case "overflow":
      return errorResponse(
        "BAD_REQUEST",
        "The ids and the count of a stream cannot be lower than its entries show. Nothing changed.",
      );
    case "no-room":
      return errorResponse(
        "NO_ROOM",
        "The stream has the maximum number of groups (1,000) or of consumers in a group (20,000). Nothing changed.",
      );
    case "too-many-keys":
      return errorResponse(
        "TOO_MANY_KEYS",
        "The call would change or examine more elements than one call may. Nothing changed.",
      );
    default:
      return commandRefusedResponse(refused);
  }
}
