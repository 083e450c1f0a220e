/**
 * Finds out which server is at an address that does not answer like a node: a peer port, a port
 * with TLS, or another service. It runs once, after a failure.
 */
import type { ClientClock } from "../clock.ts";
import { CLUSTER_HEADER } from "../contract.ts";
import type { Fetch, FetchResponse } from "../transport/http-try.ts";
import { proxyAdvice } from "../transport/proxy-answers.ts";

const TIMEOUT_MS = 1_000;
/** The peer port sends this header with every refusal. */
const PEER_REFUSAL_HEADER = "x-raft-refusal";
/** The answer of some servers to plain text on a TLS port. */
const WANTS_TLS = /HTTPS (?:port|server)/u;
/**
 * The server answered the TLS handshake with something else. A TLS alert would show that it speaks
 * TLS.
 */
const NO_TLS = /^ERR_SSL_(?!.*ALERT)/u;
const UNKNOWN_AUTHORITY = /SELF_SIGNED|UNABLE_TO_(?:VERIFY_LEAF|GET_ISSUER)/u;
/** The server sent a TLS alert, or has an untrusted certificate. */
const TLS_REFUSED = /ALERT|CERT|SIGNATURE/u;

const THIS_MACHINE = /^(?:https?:\/\/)?(?:127\.|localhost:|\[::1\])/u;

export interface DiagnosisPorts {
  readonly fetch: Fetch;
  readonly clock: ClientClock;
  /** The nodes of the cluster that `raft-kv dev` runs in this directory, in their order. */
  readonly devEndpoints?: readonly string[];
}

type Found =
  /** `text` is only read if it may help. */
  | { readonly kind: "response"; readonly response: FetchResponse; readonly text: string }
  | { readonly kind: "failure"; readonly code: string; readonly error: unknown };

/** Returns a sentence for each address with another server, or one sentence if no server runs. */
export async function diagnose(
  endpoints: readonly string[],
  ports: DiagnosisPorts,
): Promise<readonly string[]> {
  const found = await Promise.all(endpoints.map((endpoint) => ask(endpoint, ports)));
  if (found.every((each) => each.kind === "failure" && each.code === "ECONNREFUSED")) {
    return [
      `no node is running there${missingPortAdvice(endpoints) ?? howToStart(endpoints, ports)}`,
    ];
  }
  const sentences = await Promise.all(
    endpoints.map((endpoint, index) => explain(endpoint, found[index], ports)),
  );
  return sentences.filter((sentence) => sentence !== undefined);
}

/** A name alone stands for the port of web servers, as in any URL. */
function missingPortAdvice(endpoints: readonly string[]): string | undefined {
  const bare = endpoints.map((each) => new URL(each)).find(({ port }) => port === "");
  if (bare === undefined) return undefined;
  const used = bare.protocol === "https:" ? 443 : 80;
  return `: this is port ${used}; add the node's port, such as ${bare.hostname}:8001`;
}

function howToStart(endpoints: readonly string[], { devEndpoints = [] }: DiagnosisPorts): string {
  const names = endpoints.map((each) => {
    const at = devEndpoints.indexOf(each.replace(/^http:\/\//u, ""));
    return at === -1 ? undefined : `node${at + 1}`;
  });
  const own = names.filter((name) => name !== undefined);
  if (own.length > 0) return `; start it with \`raft-kv dev start ${own[0]}\``;
  const isHere = endpoints.every((each) => THIS_MACHINE.test(each));
  return isHere ? "; `raft-kv dev` starts three on this machine" : "";
}

async function explain(endpoint: string, found: Found | undefined, ports: DiagnosisPorts) {
  if (found === undefined) return undefined;
  return found.kind === "response"
    ? explainResponse(endpoint, found.response, found.text)
    : (explainCertificate(endpoint, found) ?? (await explainFailure(endpoint, found.code, ports)));
}

function explainResponse(endpoint: string, { headers, status }: FetchResponse, text: string) {
  if (headers.get(CLUSTER_HEADER) !== null) return undefined;
  if (headers.get(PEER_REFUSAL_HEADER) !== null) {
    return `${endpoint} is the peer port of a node; clients use another port`;
  }
  if (WANTS_TLS.test(text)) return speaksTls(endpoint);
  if (status >= 502 && status <= 504) {
    return `${endpoint} answers with status ${status}, and not as a node${proxyAdvice(status)}`;
  }
  const server = headers.get("server");
  return `${endpoint} is not a raft-kv node${server === null ? "" : `, but ${server}`}`;
}

/** Describes a problem with a certificate, and the solution. */
function explainCertificate(
  endpoint: string,
  { code, error }: Extract<Found, { kind: "failure" }>,
) {
  if (code === "CERT_HAS_EXPIRED") {
    return `the certificate of ${endpoint} has expired: renew the file in --tls-cert there`;
  }
  if (code === "CERT_NOT_YET_VALID") {
    return `the certificate of ${endpoint} is not valid yet: check the clock of this machine`;
  }
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID") {
    return `the certificate of ${endpoint} is for ${namesIn(error)}: use one of these names, or create another certificate`;
  }
  if (!UNKNOWN_AUTHORITY.test(code)) return undefined;
  const file = "set NODE_EXTRA_CA_CERTS to its file";
  return `this program does not trust the CA of the certificate of ${endpoint}: ${file}`;
}

/** Returns the names in the certificate: `DNS:a.example, IP Address:10.0.0.1`. */
function namesIn(error: unknown): string {
  const certificate = error instanceof Error && "cert" in error ? error.cert : undefined;
  const hasNames =
    typeof certificate === "object" && certificate !== null && "subjectaltname" in certificate;
  return hasNames ? String(certificate.subjectaltname) : "another name";
}

async function explainFailure(endpoint: string, code: string, ports: DiagnosisPorts) {
  if (code.startsWith("HPE_") || code === "HTTPParserError") {
    return `${endpoint} is not a raft-kv node: it does not speak HTTP`;
  }
  if (NO_TLS.test(code)) {
    return `${endpoint} does not speak TLS: use ${endpoint.replace(/^https:/u, "http:")}`;
  }
  // Many servers close a connection without an answer if it does not begin with TLS.
  if (code !== "UND_ERR_SOCKET" || endpoint.startsWith("https:")) return undefined;
  const secure = await ask(endpoint.replace(/^http:/u, "https:"), ports);
  const isTls = secure.kind === "response" || TLS_REFUSED.test(secure.code);
  return isTls ? speaksTls(endpoint) : undefined;
}

function speaksTls(endpoint: string): string {
  return `${endpoint} speaks TLS: use ${endpoint.replace(/^http:/u, "https:")}`;
}

async function ask(endpoint: string, { fetch, clock }: DiagnosisPorts): Promise<Found> {
  const controller = new AbortController();
  const { signal } = controller;
  const init = { method: "GET", headers: {}, body: null, signal, redirect: "manual" } as const;
  // The first call loads `fetch`, which must not use up the time limit on a slow machine.
  const answering = fetch(`${endpoint}/livez`, init);
  const cancel = clock.after(TIMEOUT_MS, () => controller.abort());
  try {
    const response = await answering;
    // The beginning of an endless body is enough.
    const text = response.status === 400 ? await response.text().catch(() => "") : "";
    return { kind: "response", response, text };
  } catch (error) {
    return { kind: "failure", code: failureCode(error), error: innermostOf(error) };
  } finally {
    cancel();
    // An unread body would keep the process running.
    controller.abort();
  }
}

function innermostOf(error: unknown): unknown {
  return error instanceof Error && error.cause instanceof Error ? innermostOf(error.cause) : error;
}

/** Without the last attempt of a call that timed out, which says the same again. */
export function withoutAttempt(message: string): string {
  return message.replace(/: \S+: no answer in \d+ ms$/u, "");
}

/** Returns the error code of a failed `fetch`, or an empty text. */
export function failureCode(error: unknown): string {
  const innermost = innermostOf(error);
  if (!(innermost instanceof Error && "code" in innermost)) return "";
  // On Node.js 24, an error of the HTTP parser has only its name.
  return String(innermost.code ?? innermost.name);
}
