/**
 * `GET /v1/kv/{key}?history=true`: the kept versions of a key, newest first, including deletions.
 * For older ones, the client repeats the call with the revision before the last one shown.
 */

import { LIMITS } from "../../../../clients/contract.ts";
import {
  type ByteString,
  type Clocks,
  type DeletionCause,
  keyToJsonFields,
  principalToJson,
  shownCause,
} from "../../../kv/index.ts";
import type { ClientRead } from "../../due/shown.ts";
import type { Gateway } from "../../gateway.ts";
import type { Deps } from "../deps.ts";
import type { RequestView } from "../request/request-view.ts";
import { type Answering, jsonAnswer, jsonLine, readHeaders } from "../response/answer.ts";
import { droppedResponse, errorResponse, refuse } from "../response/error-response.ts";
import { LARGE_BYTES } from "../response/large-answers.ts";
import { RequestRefusal } from "../response/refusal.ts";
import { itemsToJsonPieces, type KeyedRecord } from "./list-page.ts";
import { runReadAt } from "./read.ts";

interface HistoryRequest {
  readonly key: ByteString;
  readonly read: ClientRead;
  /** Later versions are omitted; 0 for none. */
  readonly revision: number;
  readonly versionsMax: number;
}

interface Deletion {
  readonly key: ByteString;
  readonly record: undefined;
  readonly revision: number;
  readonly cause: DeletionCause;
  readonly time: number;
  /** A field of JSON, or nothing. */
  readonly principal: string;
}

export function listVersions(deps: Deps, request: RequestView, asked: HistoryRequest): Answering {
  return runReadAt(deps.gateway, asked.read, asked.revision, ({ revision }, used) => {
    const { versions, hasMore, bytes, isDropped } = versionsAt(revision, deps.gateway, asked);
    if (versions.length === 0 && isDropped) {
      return droppedResponse(deps.gateway.reader.droppedRevision);
    }
    if (versions.length === 0) {
      const message = "There is no such key, and no earlier version of it.";
      return errorResponse("NOT_FOUND", message, { used, revision });
    }
    const headers = readHeaders(revision, used);
    const pieces = versionsToJsonPieces(versions, hasMore, revision, deps.gateway.clocks);
    // Each version shows the key.
    const shownBytes = bytes + versions.length * asked.key.length;
    if (shownBytes <= LARGE_BYTES)
      return jsonAnswer(Buffer.concat([...pieces]).toString(), headers);
    const answer = deps.answers.begin(request, "value", Math.max(bytes, LARGE_BYTES));
    if (answer instanceof RequestRefusal) return refuse(request, answer);
    return answer.send(headers, jsonLine(pieces));
  });
}

function versionsAt(
  revision: number,
  { reader, clocks }: Gateway,
  { key, versionsMax }: HistoryRequest,
) {
  const versions: (KeyedRecord | Deletion)[] = [];
  let hasMore = false;
  let bytes = 0;
  let isDropped = false;
  reader.versionsOf(key, revision, (change) => {
    // The history of the key ends here, so that the list has no gap.
    isDropped = change.kind === "put" && change.record.isDropped === true;
    if (isDropped) return false;
    hasMore = versions.length === versionsMax || bytes > LIMITS.listBytesMax;
    if (hasMore) return false;
    if (change.kind === "put") {
      const record = change.record.copy();
      versions.push({ key, record });
      bytes += record.value.length;
    } else {
      const { cause, time } = change;
      const principal = principalToJson(change.principal, clocks);
      versions.push({ key, record: undefined, revision: change.revision, cause, time, principal });
    }
    return true;
  });
  return { versions, hasMore, bytes, isDropped };
}

function* versionsToJsonPieces(
  versions: readonly (KeyedRecord | Deletion)[],
  hasMore: boolean,
  revision: number,
  clocks: Clocks,
): IterableIterator<Buffer> {
  const shown = yield* itemsToJsonPieces('{"versions":[', versions, deletionToJson, clocks);
  const more = hasMore || shown < versions.length ? ',"more":true' : "";
  yield Buffer.from(`],"revision":${revision}${more}}`);
}

function deletionToJson({ key, cause, revision, time, principal }: Deletion): string {
  const when = time === 0 ? "" : `,"time":${time}`;
  const what = `"type":"deleted","cause":"${shownCause(cause)}","revision":${revision}${when}${principal}`;
  return `{${keyToJsonFields(key)},${what}}`;
}
