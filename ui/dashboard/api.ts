/**
 * Calls the node that served this page. A refusal is a value with the error of the API, and the
 * outcome of a write is never guessed.
 */
import { withValuesQuoted } from "../../clients/encoding/json-text.ts";

import { proxyError } from "./proxy.ts";

const TOKEN = "raft-kv token";

export interface Answered {
  readonly kind: "answered";
  readonly response: Response;
}

export interface Refused {
  readonly kind: "refused";
  /** 0 without an answer. */
  readonly status: number;
  readonly code: string;
  readonly message: string;
  /** `partly_applied` is for a change that takes several writes. */
  readonly outcome: "not_applied" | "unknown" | "applied" | "partly_applied";
  readonly retryable: boolean;
}

export function isRefused(found: unknown): found is Refused {
  return Object(found).kind === "refused";
}

export interface CallOptions {
  readonly method?: "GET" | "PUT" | "POST" | "PATCH" | "DELETE";
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: BodyInit;
  readonly signal?: AbortSignal;
}

/** A longer URL is sent in a body. Nodes and proxies take 8 KiB, with the prefix of this page. */
const URL_BYTES_MAX = 7 * 1_024;
/** So is a name with a slash, a dot or a zero byte, which a browser or a proxy may change. */
const FRAGILE = /^[^?]*%(?:2F|2E|00)/u;

/** Also the name of the event after which the page asks for a token. */
export const UNAUTHENTICATED = "unauthenticated";
export const signals = new EventTarget();

/** `path` is relative to the address of this page, which may be below a prefix. */
export async function call(path: string, options: CallOptions = {}): Promise<Answered | Refused> {
  const { method = "GET", headers = {}, body, signal } = options;
  if (path.length > URL_BYTES_MAX || FRAGILE.test(path)) {
    const inner = new Blob([`${method} /${path}\n`, await new Response(body).blob()]);
    return call("v1/tunnel", { ...options, method: "POST", body: inner });
  }
  const token = sessionStorage.getItem(TOKEN);
  const all = token === null ? headers : { ...headers, Authorization: `Bearer ${token}` };
  const init = { method, headers: all, cache: "no-store" } as const;
  try {
    const response = await fetch(path, {
      ...init,
      ...(body === undefined ? {} : { body }),
      ...(signal === undefined ? {} : { signal }),
    });
    // This refusal is that of an earlier token, and says nothing about the present one.
    if (response.status === 401 && token !== sessionStorage.getItem(TOKEN))
      return call(path, options);
    return response.ok ? { kind: "answered", response } : await refusalOf(response, method);
  } catch (error) {
    if (signal?.aborted !== true) return unreachable(method);
    throw error;
  }
}

export interface Looked extends Answered {
  /** True if the cluster cannot answer: then this is the node's own data, which may be old. */
  readonly isStale: boolean;
}

/** While the cluster takes no writes, a read that meets an expired key fails with one of these. */
const UNREMOVED: readonly string[] = ["READ_TIMEOUT", "DISK_FULL"];

/** Reads from the cluster, or from this node if the cluster cannot answer. */
export async function look(path: string, options: CallOptions = {}): Promise<Looked | Refused> {
  const answer = await call(path, options);
  if (answer.kind === "answered") return { ...answer, isStale: false };
  if (answer.status !== 503 && !UNREMOVED.includes(answer.code)) return answer;
  const own = await call(`${path}&consistency=stale`, options);
  return own.kind === "answered" ? { ...own, isStale: true } : answer;
}

export async function jsonOf<Body>(asking: Promise<Answered | Refused>): Promise<Body | Refused> {
  const answer = await asking;
  return answer.kind === "refused" ? answer : answer.response.json();
}

/** For a write whose answer matters only if it is a refusal. */
export async function refusalIn(asking: Promise<Answered | Refused>): Promise<Refused | undefined> {
  const answer = await asking;
  return answer.kind === "refused" ? answer : undefined;
}

/** For a write that the node has answered, but that found nothing, or not all, to work on. */
export function inVain(message: string, outcome: Refused["outcome"] = "not_applied"): Refused {
  return { kind: "refused", status: 200, code: "IN_VAIN", message, outcome, retryable: false };
}

/** The revision 0 demands that the record does not exist, and "any" only that it does. */
export function conditionOn(revision: number | "any"): Readonly<Record<string, string>> {
  if (revision === 0) return { "If-None-Match": "*" };
  return { "If-Match": revision === "any" ? "*" : `"${revision}"` };
}

/** Stored JSON values stay text, since JSON.parse would round 64-bit numbers. */
export function parseExactly<Answer>(json: string): Answer {
  return JSON.parse(withValuesQuoted(json));
}

/** An empty token deletes the last one. */
export function setToken(token: string): void {
  if (token === "") sessionStorage.removeItem(TOKEN);
  else sessionStorage.setItem(TOKEN, token);
}

export function hasToken(): boolean {
  return sessionStorage.getItem(TOKEN) !== null;
}

/** Describes the outcome of a write. */
export function outcomeText({ outcome, message }: Refused): string {
  if (outcome === "unknown") return `${message} It is not known whether it was written.`;
  if (outcome === "partly_applied") return `${message} Only a part was done.`;
  if (outcome === "applied") return `${message} It was written.`;
  return `${message.replace(/ Nothing changed\.$/u, "")} Nothing was written.`;
}

async function refusalOf(response: Response, method: string): Promise<Refused> {
  const { status } = response;
  if (status === 401) signals.dispatchEvent(new Event(UNAUTHENTICATED));
  const body: unknown = await response.json().catch(() => undefined);
  const { error = proxyError(status, method) } = Object(body);
  const {
    code = `HTTP ${status}`,
    message = "The node refused.",
    outcome,
    retryable,
  } = Object(error);
  const known = outcome === "unknown" || outcome === "applied" ? outcome : "not_applied";
  return {
    kind: "refused",
    status,
    outcome: known,
    retryable: retryable === true,
    code: String(code),
    message: String(message),
  };
}

export function unreachable(method: string): Refused {
  const outcome = method === "GET" ? "not_applied" : "unknown";
  const message = "This node does not answer.";
  return { kind: "refused", status: 0, code: "UNREACHABLE", message, outcome, retryable: true };
}
