/**
 * The entry point of server/api/http: the public API as an application, and the server for its
 * port.
 */

export { EmbeddedPort } from "./admission/embedded-port.ts";
export { SiteCheck, type SiteOptions } from "./admission/site-check.ts";
export { type App, type AppOptions, createApp } from "./app.ts";
export { answerLocally, type LocalRequest } from "./direct/local-request.ts";
export {
  createHttpServer,
  HTTP_TIMEOUTS,
  type HttpServer,
  type HttpServerOptions,
} from "./http-server.ts";
export { presentApp } from "./present-app.ts";
export { answerFetch, type Received } from "./request/fetch-request.ts";
export { NodeHeaders, type NodeName } from "./response/node-headers.ts";
