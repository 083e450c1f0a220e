/** The entry point of the Redis protocol. */
export { Channels } from "./channels/channels.ts";
export type { Connection } from "./connection/connection.ts";
export { UNKNOWN } from "./execution/refusals.ts";
export { RespServer } from "./resp-server.ts";
export { RespService } from "./resp-service.ts";
export { SentinelService } from "./sentinel/sentinel-service.ts";
