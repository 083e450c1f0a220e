/**
 * A name may contain slashes, so a job at a nearly right path would create a queue that nobody
 * reads. Only the path as it was sent counts, in which `%2F` says that a slash is part of the name.
 */
import { JOB_ACTIONS } from "../../../../clients/contract/queue-contract.ts";
import type { ByteString } from "../../../kv/index.ts";
import { keyScope } from "../../due/shown.ts";
import type { Gateway } from "../../gateway.ts";
import type { RequestView } from "../request/request-view.ts";
import type { PlainResponse } from "../response/answer.ts";
import { errorResponse } from "../response/error-response.ts";
import { pathOf } from "../routing/path-pattern.ts";
import { afterRead } from "./after-read.ts";

const NEAR_MISS = new RegExp(`^/v1/queues/.*/(${JOB_ACTIONS.join("|")}|)$`, "u");
/** The id of a job has a time in milliseconds. */
const ENDS_IN_ID = /^\/v1\/queues\/.*\/\d{13}-\d+$/u;
const ID_IN_PATH =
  "This would create a queue whose name ends with the id of a job. Give the id as ?id=; for such a name, write the slash as %2F.";

/** Returns the path to suggest instead, if the path of an add looks like a mistake. */
export function nearMissIn({ target }: RequestView): string | undefined {
  const action = NEAR_MISS.exec(pathOf(target))?.[1];
  if (action === undefined) return ENDS_IN_ID.test(pathOf(target)) ? ID_IN_PATH : undefined;
  const meant =
    action === "" ? "Leave out the last slash" : `That call is at /v1/jobs/{name}/${action}`;
  return `This would create a queue whose name ends with /${action}. ${meant}; for such a name, write the slash as %2F.`;
}

/** A queue that exists keeps taking jobs, also behind a proxy that decodes `%2F`. */
export async function refusalIfNew(
  gateway: Gateway,
  key: ByteString,
  forward: boolean,
  message: string,
): Promise<PlainResponse | undefined> {
  const exists = (): boolean => gateway.reader.withCollections.get(key) !== undefined;
  // The add itself refuses a caller without the right, who must not learn what exists.
  if (gateway.guard?.missing({ right: "add", key }) !== undefined || exists()) return undefined;
  return afterRead(
    gateway,
    forward,
    () => [keyScope(key)],
    () => (exists() ? undefined : errorResponse("BAD_REQUEST", message)),
  );
}
