/**
 * Finds the cluster of an answer without our headers: a proxy may remove them, and nodes of the
 * first release did not send them. The client then asks the node, so that an address with a new
 * owner does not lead it into another cluster.
 *
 * Nodes send `Cache-Control: no-store`. This distinguishes their answers from those of a mock in a
 * test, where there is no node to ask.
 */
import type { ClientClock } from "../clock.ts";
import { object, text } from "../contract/schema.ts";
import { API_PREFIX, CLUSTER_HEADER } from "../contract.ts";
import { type FetchResponse, type Send, type SendInit, sendOnce } from "./http-try.ts";

/** A node answers a request for its status without delay. */
const ANSWER_MS = 1_000;
/** The answer is reused for this time. Writes do not rely on it. */
const KNOWN_MS = 1_000;
const SESSION_IS_GONE = 410;
/** Without a valid token, the node does not tell its cluster either. */
const UNAUTHENTICATED = 401;
const ADDRESS = /^(.*?)\/(?:v1\/|livez|readyz)/u;

const statusSchema = object({ clusterId: text });

interface Known {
  readonly cluster: string;
  readonly untilMs: number;
}

export function withClusterNames(send: Send, clock: ClientClock): Send {
  const known = new Map<string, Known>();

  /** Returns undefined for a server that is no node. */
  async function ask(endpoint: string, { cancellation }: SendInit): Promise<string | undefined> {
    const { signal } = cancellation;
    const url = `${endpoint}${API_PREFIX}/status`;
    const request = { url, method: "GET", headers: {}, body: null, expects: "json" } as const;
    const limits = { timeoutMs: ANSWER_MS, answerMs: ANSWER_MS, signal };
    const told = await sendOnce(send, clock, request, limits);
    if (told.kind !== "answer") {
      throw new TypeError("the node does not say which cluster it belongs to");
    }
    if (!statusSchema.accepts(told.body)) return undefined;
    const { clusterId: cluster } = told.body;
    known.set(endpoint, { cluster, untilMs: clock.now() + KNOWN_MS });
    return cluster;
  }

  async function withName(url: string, init: SendInit, response: FetchResponse) {
    const { status } = response;
    const [, endpoint = ""] = ADDRESS.exec(url) ?? [];
    const isAboutSessions = url.includes(`${API_PREFIX}/sessions`) || status === SESSION_IS_GONE;
    const before = isAboutSessions ? undefined : known.get(endpoint);
    const isKnown = before !== undefined && clock.now() < before.untilMs;
    const cluster = isKnown ? before.cluster : await ask(endpoint, init);
    return cluster === undefined ? response : named(response, cluster);
  }

  return (url, init) =>
    send(url, init).then((response) =>
      lacksName(response) ? withName(url, init, response) : response,
    );
}

function lacksName({ headers, status }: FetchResponse): boolean {
  if (headers.get(CLUSTER_HEADER) !== null || status === UNAUTHENTICATED) return false;
  return headers.get("cache-control")?.includes("no-store") === true;
}

function named(response: FetchResponse, cluster: string): FetchResponse {
  const get = (name: string) => (name === CLUSTER_HEADER ? cluster : response.headers.get(name));
  return {
    status: response.status,
    headers: { get },
    text: () => response.text(),
    arrayBuffer: () => response.arrayBuffer(),
    get body() {
      return response.body ?? null;
    },
  };
}
