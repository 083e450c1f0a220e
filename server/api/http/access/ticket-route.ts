/** `POST /v1/tickets`: gives access to a browser's EventSource, which cannot send a token. */

import { prefixEnd } from "../../../kv/index.ts";
import { bytesOf } from "../../../kv/utf8.ts";
import type { Caller } from "../../access/keyring.ts";
import { EVERYBODY } from "../../access/keyring.ts";
import type { Tickets } from "../../access/tickets.ts";
import type { Gateway } from "../../gateway.ts";
import { parseForward, withFields } from "../coordination/call.ts";
import type { RequestView } from "../request/request-view.ts";
import { type Answering, jsonAnswer, plainHeaders } from "../response/answer.ts";
import { errorResponse, forbidden, refuse } from "../response/error-response.ts";
import { RequestRefusal } from "../response/refusal.ts";
import { changeFailed } from "./admin-call.ts";
import { ticketWanted } from "./bodies.ts";

interface TicketDeps {
  readonly gateway: Gateway;
  readonly caller: Caller;
  readonly tickets: Tickets;
}

const FULL = "This token has 1,000 tickets, the maximum. They expire by themselves.";
/** If no token is needed, any ticket is accepted, so a page works in both cases. */
const NO_TOKEN = 0;

export function createTicket(
  { gateway, caller, tickets }: TicketDeps,
  request: RequestView,
): Answering {
  const call = parseForward(request);
  if (call instanceof RequestRefusal) return refuse(request, call);
  return withFields(request, ticketWanted, ({ prefix: text, ttlMs }, respond) => {
    const prefix = bytesOf(text);
    const need = { right: "read", start: prefix, end: prefixEnd(prefix) } as const;
    const missing = gateway.guard?.missing(need);
    if (missing !== undefined) return respond(forbidden(missing));
    const number = caller === EVERYBODY ? NO_TOKEN : caller.number;
    tickets.issue(number, { prefix, ttlMs }, (ticket, changed) => {
      if (changed.kind === "decided-not-to") return respond(errorResponse("NO_ROOM", FULL));
      if (changed.kind !== "changed") return respond(changeFailed(changed));
      respond(jsonAnswer(JSON.stringify({ ticket, ttlMs }), plainHeaders(), 201));
    });
  });
}
