/**
 * Other origins whose pages may use this node, and the headers for their browsers (CORS). There are
 * none unless an operator names them; pages of all other sites are refused.
 */
import type { OutgoingHttpHeaders } from "node:http";
import {
  ANSWER_KEPT_HEADER,
  CLUSTER_HEADER,
  NODE_HEADER,
  REVISION_HEADER,
  SESSION_HEADER,
  VALUE_BYTES_HEADER,
} from "../../../../clients/contract.ts";

const EXPOSED_HEADERS = [
  "ETag",
  "Retry-After",
  "Server-Timing",
  "X-Raft-Kv-Consistency",
  CLUSTER_HEADER,
  NODE_HEADER,
  REVISION_HEADER,
  ANSWER_KEPT_HEADER,
  VALUE_BYTES_HEADER,
].join(", ");

/** The headers that a browser may send after a preflight. */
const PREFLIGHT_HEADERS = {
  "Access-Control-Allow-Methods": "GET, HEAD, PUT, POST, PATCH, DELETE",
  "Access-Control-Allow-Headers": [
    "Authorization",
    "Content-Type",
    "Idempotency-Key",
    "If-Lock",
    "If-Match",
    "If-None-Match",
    "Last-Event-ID",
    SESSION_HEADER,
    "Traceparent",
    "Upstash-Encoding",
    "Upstash-Sync-Token",
    "Upstash-Telemetry-Platform",
    "Upstash-Telemetry-Retry",
    "Upstash-Telemetry-Runtime",
    "Upstash-Telemetry-Sdk",
    CLUSTER_HEADER,
  ].join(", "),
  "Access-Control-Max-Age": "600",
  "Cache-Control": "no-store",
} as const;

export class Origins {
  readonly #allowed: ReadonlySet<string>;

  /** In the format of browsers: `https://app.example`. */
  constructor(allowed: readonly string[]) {
    this.#allowed = new Set(allowed);
  }

  /** Added to every answer, because a cache must not use one origin's answer for another. */
  addTo(headers: OutgoingHttpHeaders, origin: string | undefined): void {
    if (this.#allowed.size === 0) return;
    headers["Vary"] = "Accept, Origin";
    if (origin === undefined || !this.#allowed.has(origin)) return;
    headers["Access-Control-Allow-Origin"] = origin;
    headers["Access-Control-Expose-Headers"] = EXPOSED_HEADERS;
  }

  preflightHeaders(): Record<string, string> {
    return { ...PREFLIGHT_HEADERS };
  }
}
