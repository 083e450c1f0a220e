/** The logger of the HTTP port, compatible with pino. It never gets keys, values or headers. */
import type { EventFields } from "../../platform/logger.ts";

export interface HttpLogger {
  /** Undefined if there is no audit log. */
  info?(fields: EventFields, message: string): void;
  error(fields: EventFields, message: string): void;
}
