/**
 * The middleware of the client port, in front of the API: host, origin and client certificate. An
 * embedded node has embedded-port.ts instead.
 */
import type { IncomingMessage, ServerResponse } from "node:http";
import { getRequestListener, type HttpBindings } from "@hono/node-server";
import { Hono } from "hono";
import { type App, PATHS } from "../app.ts";
import type { HttpLogger } from "../logger.ts";
import { withTextError } from "../redis/text-errors.ts";
import { awaitsContinue, NodeRequest, type Shared } from "../request/node-request.ts";
import { toResponse } from "../response/answer.ts";
import { internalErrorResponse, refuse, respondError } from "../response/error-response.ts";
import type { RequestRefusal } from "../response/refusal.ts";
import type { Origins } from "./origins.ts";
import { isPreflight, type RequestGate } from "./request-gate.ts";

interface PortParts extends Shared {
  readonly app: App;
  readonly gate: RequestGate;
  readonly origins: Origins;
  readonly logger: HttpLogger;
  readonly checkCertificate: (incoming: IncomingMessage) => RequestRefusal | undefined;
}

export type Listener = (incoming: IncomingMessage, outgoing: ServerResponse) => Promise<void>;

export function portListener(parts: PortParts): Listener {
  const { app, gate, origins, logger, checkCertificate } = parts;
  // The rules are the same for all paths, so none needs to be decoded.
  const port = new Hono<{ Bindings: HttpBindings }>({ getPath: () => "/" });
  port.use(async ({ env: { incoming } }, next) => {
    const refusal = gate.checkFields(incoming) ?? checkCertificate(incoming);
    if (refusal === undefined && !isPreflight(incoming)) return next();
    incoming.resume();
    if (refusal === undefined) {
      return new Response(null, { status: 204, headers: origins.preflightHeaders() });
    }
    const response = toResponse(refuse({ awaitsContinue: awaitsContinue(incoming) }, refusal));
    const [route] = PATHS.routesOf(incoming.url ?? "/");
    return route?.protocol === "redis" ? withTextError(response) : response;
  });
  port.all("/", (c) =>
    app.fetch(c.req.raw, new NodeRequest(c.env.incoming, c.env.outgoing, parts)),
  );
  // The API has its own handler for errors.
  const errorHandler = (error: unknown): Response => {
    if (error instanceof Error && error.name === "RequestError") {
      return respondError("BAD_REQUEST", "The request target or the Host header is invalid.");
    }
    logger.error({ event: "request-failed", error: String(error) }, "The HTTP adapter failed.");
    return toResponse(internalErrorResponse());
  };
  port.onError(errorHandler);
  // An HTTP/1.0 client need not send Host.
  return getRequestListener(port.fetch, { hostname: "localhost", errorHandler });
}
