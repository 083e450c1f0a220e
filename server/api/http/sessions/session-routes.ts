/** Sessions, which make a client's retries safe (thesis 6.3). */

import { randomBytes } from "node:crypto";
import { encodeCloseSession, encodeOpenSession, SESSION_RANDOM_BYTES } from "../../../kv/index.ts";
import { parseForward } from "../coordination/call.ts";
import { isSessionId } from "../keys/conditions.ts";
import type { KvDeps } from "../keys/kv-routes.ts";
import { runWrite } from "../keys/write.ts";
import { withBody } from "../request/body.ts";
import type { RequestView } from "../request/request-view.ts";
import { restOfPath, SESSION_PATH } from "../request/target.ts";
import type { Answering } from "../response/answer.ts";
import { refuse } from "../response/error-response.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";

const NO_KEY = "";
/** A session has no options, so the body is empty or an empty object. */
const BODY_BYTES_MAX = 1_024;

export function openSession(deps: KvDeps, request: RequestView): Answering {
  const { gateway, answers } = deps;
  const call = parseForward(request);
  if (call instanceof RequestRefusal) return refuse(request, call);
  return withBody(request, BODY_BYTES_MAX, (body, respond) => {
    if (!/^\s*(?:\{\s*\})?\s*$/.test(body.toString("latin1"))) {
      const message = "A session has no fields: send no body, or {}.";
      return respond(refuse(request, new RequestRefusal("BAD_JSON", message)));
    }
    const source = deps.repeats.sourceOf(request);
    const command = encodeOpenSession({ random: randomBytes(SESSION_RANDOM_BYTES), source });
    runWrite(gateway, command, call.forward, { request, answers, key: NO_KEY }, respond);
  });
}

export function closeSession(deps: KvDeps, request: RequestView): Answering {
  const { gateway, answers } = deps;
  const call = parseForward(request);
  if (call instanceof RequestRefusal) return refuse(request, call);
  const id = restOfPath(request.target, SESSION_PATH);
  if (!isSessionId(id)) return refuse(request, badRequest("This is not a valid session id."));
  return withBody(request, BODY_BYTES_MAX, (_body, respond) => {
    const command = encodeCloseSession({ id });
    runWrite(gateway, command, call.forward, { request, answers, key: NO_KEY }, respond);
  });
}
