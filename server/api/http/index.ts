/**
 * The entry point of server/api/http: the public API as an application, and the server for its
 * port.
 */
export { toResponse } from "./answer.ts";
export { type App, type AppOptions, createApp } from "./app.ts";
export { spareConnections } from "./connections.ts";
export { answerFetch, type Received } from "./fetch-request.ts";
export {
  createHttpServer,
  HTTP_TIMEOUTS,
  type HttpServer,
  type HttpServerOptions,
  type HttpTimeouts,
} from "./http-server.ts";
export { answerLocally, type LocalRequest } from "./local-request.ts";
export type { HttpLogger } from "./logger.ts";
export { NodeHeaders, type NodeName } from "./node-headers.ts";
export type { RequestView } from "./request-view.ts";
export { SiteCheck, type SiteOptions } from "./site-check.ts";
