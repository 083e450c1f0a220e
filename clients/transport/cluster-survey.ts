/**
 * Checks that the configured endpoints belong to one cluster, before a client binds itself to it. A
 * node that was removed, wiped and started again founds a cluster of its own at its old address.
 *
 * Usually one request is enough: the first node follows a leader, and lists all endpoints as its
 * members. Nodes that are down then cost nothing. Otherwise all endpoints are asked at once.
 */
import type { ClientClock } from "../clock.ts";
import { listOf, object, text, whole } from "../contract/schema.ts";
import { API_PREFIX } from "../contract.ts";
import { hintedEndpoint } from "./endpoint.ts";
import { NO_CLUSTER, type Send, sendOnce } from "./http-try.ts";

export interface SurveyParts {
  readonly send: Send;
  readonly clock: ClientClock;
  readonly endpoints: readonly string[];
}

/** An endpoint of each cluster that the caller may mean, by the id of the cluster. */
export type Candidates = ReadonlyMap<string, string>;

/** A node answers these requests without delay. */
const ANSWER_MS = 500;
/** How long the last endpoints are waited for once most of them agree. */
const STRAGGLER_MS = 50;
export const SURVEY_HEADERS = { accept: "application/json" } as const;

const ledSchema = object({ leaderId: whole, members: listOf(object({ clientAddress: text })) });

/** `first` is the endpoint that the client is about to use. */
export async function survey(parts: SurveyParts, first: string): Promise<Candidates> {
  const status = await ask(parts, `${first}${API_PREFIX}/status`);
  if (status !== undefined && ledSchema.accepts(status.body)) {
    const members = status.body.members.map((each) => hintedEndpoint(each.clientAddress, first));
    const hasAll = parts.endpoints.every((endpoint) => members.includes(endpoint));
    if (hasAll) return new Map([[status.cluster, first]]);
  }
  return askAll(parts);
}

/**
 * A cluster counts if a node of it serves, or if it has most endpoints, as during an election. A
 * single node that does not serve may have lost its disk, and not know its cluster yet.
 */
async function askAll(parts: SurveyParts): Promise<Candidates> {
  const { endpoints, clock } = parts;
  const candidates = new Map<string, string>();
  const named: string[] = [];
  const ending = new AbortController();
  let cancel: (() => void) | undefined;
  const asked = endpoints.map(async (endpoint) => {
    const told = await ask(parts, `${endpoint}/readyz`, ending.signal);
    if (told === undefined) return;
    named.push(told.cluster);
    const hasMost = named.filter((each) => each === told.cluster).length > endpoints.length / 2;
    if (hasMost || told.kind === "answer") candidates.set(told.cluster, endpoint);
    if (hasMost) cancel ??= clock.after(STRAGGLER_MS, () => ending.abort());
  });
  await Promise.all(asked);
  cancel?.();
  return candidates;
}

/** Returns undefined unless a node answers. */
async function ask({ send, clock }: SurveyParts, url: string, signal?: AbortSignal) {
  const request = {
    url,
    method: "GET",
    headers: SURVEY_HEADERS,
    body: null,
    expects: "json",
  } as const;
  const limits = { timeoutMs: ANSWER_MS, answerMs: ANSWER_MS, signal };
  const result = await sendOnce(send, clock, request, limits);
  if (result.kind === "lost") return undefined;
  const { cluster } = result;
  return cluster === undefined || cluster === NO_CLUSTER ? undefined : { ...result, cluster };
}
