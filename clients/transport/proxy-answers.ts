/** What the status of an answer means if it comes from a proxy, and not from a node. */

const HEADERS = "its limit on URLs and headers (nginx: large_client_header_buffers)";
const NODES = "check the nodes, and its addresses for them";

const ADVICE: Readonly<Record<number, string>> = {
  // nginx and HAProxy refuse long headers with this status.
  400: `check ${HEADERS}`,
  413: "raise its limit on bodies (nginx: client_max_body_size)",
  414: `raise ${HEADERS}`,
  431: `raise ${HEADERS}`,
  502: NODES,
  503: NODES,
  504: "check the nodes, and raise its timeout (nginx: proxy_read_timeout)",
};

/** Returns the end of a sentence about the answer, which is empty for an unusual status. */
export function proxyAdvice(status: number): string {
  const advice = ADVICE[status];
  return advice === undefined ? "" : `. If it is a proxy, ${advice}`;
}

/** No node has received the whole of a request that a proxy finds too large. */
export function isTooLarge(status: number): boolean {
  return status === 413 || status === 414 || status === 431;
}
