/** Sessions, which make a client's retries safe (thesis 6.3). */
import { randomBytes } from "node:crypto";
import * as z from "zod";
import { encodeCloseSession, encodeOpenSession, SESSION_RANDOM_BYTES } from "../../../kv/index.ts";
import { nothing } from "../coordination/bodies.ts";
import { runWrite } from "../keys/write.ts";
import * as schemas from "../openapi/answers.ts";
import { json, WRITING } from "../openapi/call.ts";
import type { BodyFormat } from "../request/body.ts";
import { NO_FIELDS_IN_WRITE } from "../request/json-fields.ts";
import { forwardQuery } from "../request/parameters.ts";
import { RequestRefusal } from "../response/refusal.ts";
import { Resource } from "../routing/resource.ts";
import { SESSION_ID } from "./repeats.ts";

/** A session has no options, so the body is empty or an empty object. */
const BODY_BYTES_MAX = 1_024;

const NO_OPTIONS: BodyFormat<undefined> = {
  schema: nothing,
  bytesMax: BODY_BYTES_MAX,
  parse: (bytes) =>
    /^\s*(?:\{\s*\})?\s*$/.test(bytes.toString("latin1"))
      ? undefined
      : new RequestRefusal("BAD_JSON", "A session has no fields: send no body, or {}."),
};

export const sessionRoutes = new Resource("Repeats");

sessionRoutes.addAccelerated(
  {
    method: "POST",
    path: "/v1/sessions",
    id: "openSession",
    summary: "Open a session, so that retries apply once",
    right: "command",
    query: forwardQuery,
    body: NO_OPTIONS,
    answers: [json(schemas.session, "The new session.", 201)],
    errors: ["BAD_JSON", "SESSIONS_FULL", ...WRITING],
  },
  (call) => {
    const source = call.deps.repeats.sourceOf(call.request);
    const command = encodeOpenSession({ random: randomBytes(SESSION_RANDOM_BYTES), source });
    return runWrite({ ...call, header: {} }, command);
  },
);

sessionRoutes.addAccelerated(
  {
    method: "DELETE",
    path: "/v1/sessions/:id",
    id: "closeSession",
    summary: "Close a session",
    right: "command",
    param: z
      .string()
      .regex(SESSION_ID, "is not that of a session")
      .describe("The id of the session."),
    query: forwardQuery,
    body: NO_FIELDS_IN_WRITE,
    answers: [json(schemas.sessionClosed, "The session is closed.")],
    errors: ["SESSION_EXPIRED", ...WRITING],
  },
  (call) => runWrite({ ...call, header: {} }, encodeCloseSession({ id: call.param })),
);
