/**
 * Nodes up to release 0.4.0 have no tunnel. Such a node gets a name in the path only if paths reach
 * the node unchanged, so that the name never stands for another one. Loaded on demand.
 */
import { API_PREFIX } from "../contract.ts";
import type { FetchResponse, Send, SendInit } from "./http-try.ts";

interface Tunnelled {
  readonly endpoint: string;
  readonly target: string;
  readonly init: SendInit;
}

const NO_ROUTE = '"NO_SUCH_ROUTE"';
/** No node has this path. Once a proxy has decoded it, every node refuses only the method. */
const PROBE = `${API_PREFIX}/sessions%2Fprobe`;
/** `fetch` itself resolves the names `.` and `..`. */
const DOTS = /^[^?]*\/\.\.?(?:[/?]|$)/u;
const ADVICE =
  "This name would change on its way, and the node is too old to take it in a body. Upgrade the node, or let the proxy pass paths unchanged.";

/** `answer` has the status 404, which may also come from the request within the tunnel. */
export async function withoutTunnel(
  send: Send,
  { endpoint, target, init }: Tunnelled,
  answer: FetchResponse,
): Promise<FetchResponse> {
  const text = await answer.text();
  if (!text.includes(NO_ROUTE)) return withText(answer, text);
  if (!DOTS.test(target)) {
    const probe = await send(endpoint + PROBE, { ...init, method: "GET", body: null });
    if ((await probe.text()).includes(NO_ROUTE)) return send(endpoint + target, init);
  }
  const error = {
    code: "NO_SUCH_ROUTE",
    message: ADVICE,
    outcome: "not_applied",
    retryable: false,
  };
  return withText(answer, JSON.stringify({ error }));
}

function withText({ url, status, headers }: FetchResponse, text: string): FetchResponse {
  const arrayBuffer = async () => new TextEncoder().encode(text).buffer;
  return { url, status, headers, text: async () => text, arrayBuffer };
}
