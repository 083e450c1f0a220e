/** The entry point of the Redis protocol. */
export { Channels } from "./channels/channels.ts";
export type { Connection } from "./connection.ts";
export { UNKNOWN } from "./refusals.ts";
export { RespServer } from "./resp-server.ts";
export { RespService } from "./resp-service.ts";
