/** `POST /v1/tickets`: gives access to a browser's EventSource, which cannot send a token. */
import { LIMITS } from "../../../../clients/contract.ts";
import { bytesOf } from "../../../kv/utf8.ts";
import { EVERYBODY } from "../../access/keyring.ts";
import type { Changed } from "../../access/system-change.ts";
import type { TicketRefusal } from "../../access/tickets.ts";
import { withPrefix } from "../keys/list-request.ts";
import { toRead } from "../keys/read.ts";
import * as schemas from "../openapi/answers.ts";
import { json, WRITING } from "../openapi/call.ts";
import { jsonFields } from "../request/json-fields.ts";
import { forwardQuery } from "../request/parameters.ts";
import { plainHeaders, respondJson, toResponse } from "../response/answer.ts";
import { respondError } from "../response/error-response.ts";
import { Resource } from "../routing/resource.ts";
import { changeFailed } from "./admin-call.ts";
import { ticketWanted } from "./bodies.ts";

const FULL = "This token has 1,000 tickets, the maximum. They expire by themselves.";
/** If no token is needed, any ticket is accepted, so a page works in both cases. */
const NO_TOKEN = 0;
/** JSON may take six characters for each byte of the prefix. */
const BODY_BYTES_MAX = 6 * LIMITS.keyBytesMax + 2 * 1_024;

export const ticketRoutes = new Resource("Access");

ticketRoutes.add(
  {
    method: "POST",
    path: "/v1/tickets",
    id: "createTicket",
    summary: "Create a ticket, with which a browser's EventSource can watch",
    right: ({ body }) => [toRead(withPrefix(bytesOf(body.prefix)))],
    query: forwardQuery,
    body: { ...jsonFields(ticketWanted), bytesMax: BODY_BYTES_MAX },
    answers: [json(schemas.ticket, "Put it into the URL of the watch.", 201)],
    errors: ["BAD_JSON", "NO_ROOM", "READ_TIMEOUT", ...WRITING],
  },
  async (c) => {
    const { caller, tickets } = c.var.deps;
    const { prefix, ttlMs } = c.var.body;
    const number = caller === EVERYBODY ? NO_TOKEN : caller.number;
    const [ticket, changed] = await new Promise<[string, Changed<TicketRefusal>]>((resolve) =>
      tickets.issue(number, { prefix: bytesOf(prefix), ttlMs }, (...issued) => resolve(issued)),
    );
    if (changed.kind === "decided-not-to") {
      if (changed.refusal === "too-many") return respondError("NO_ROOM", FULL);
      return toResponse(changeFailed({ kind: "refused", reason: "no-token", leader: undefined }));
    }
    if (changed.kind !== "changed") return toResponse(changeFailed(changed));
    return respondJson({ ticket, ttlMs }, plainHeaders(), 201);
  },
);
