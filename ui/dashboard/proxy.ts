/** Explains the failures that a proxy between this page and its node causes. */

const HEADERS = "Raise its limit on URLs and headers (nginx: large_client_header_buffers).";
const NODES = "Check the nodes, and its addresses for them.";

const ADVICE: Readonly<Record<number, string>> = {
  400: HEADERS,
  413: "Raise its limit on bodies (nginx: client_max_body_size).",
  414: HEADERS,
  431: HEADERS,
  502: NODES,
  503: NODES,
  504: "Check the nodes, and raise its timeout (nginx: proxy_read_timeout).",
};

export const BUFFERED_WATCH =
  "The watch has not begun. Behind a proxy, turn off its buffering (nginx: proxy_buffering off).";
export const CUT_WATCH =
  "The connection was lost. Continuing after the last change. If a proxy keeps cutting it, raise its timeout (nginx: proxy_read_timeout).";

/** For an answer without an error of the API. A proxy may have lost the answer to a write. */
export function proxyError(status: number, method: string) {
  const message = `A proxy answered with status ${status}. ${ADVICE[status] ?? ""}`.trim();
  const outcome = status >= 500 && method !== "GET" ? "unknown" : "not_applied";
  return { message, outcome } as const;
}
