/**
 * The header `traceparent` of W3C Trace Context, which connects a log line with a request that
 * passed through other services. Invalid values are omitted, because clients could otherwise write
 * any text into the log.
 */
import type { RequestView } from "./request-view.ts";

const TRACEPARENT = /^[\da-f]{2}-[\da-f]{32}-[\da-f]{16}-[\da-f]{2}$/u;

/** Returns fields for a log line. */
export function traceOf(request: RequestView): { readonly traceparent?: string } {
  const traceparent = request.header("traceparent");
  return traceparent !== undefined && TRACEPARENT.test(traceparent) ? { traceparent } : {};
}
