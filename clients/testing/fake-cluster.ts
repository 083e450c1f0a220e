/**
 * A simulated cluster for the client: a `fetch` for some nodes that share one store and keep
 * sessions like the servers. `fault` decides for each request whether and how it fails.
 */
import assert from "node:assert/strict";
import { BATCH_PATH, BATCH_TYPE, CLUSTER_HEADER, ERRORS, type ErrorCode } from "../contract.ts";
import { SURVEY_HEADERS } from "../transport/cluster-survey.ts";
import type { Fetch, FetchInit, FetchResponse, StreamReader } from "../transport/http-try.ts";

export interface SeenRequest {
  readonly endpoint: string;
  readonly method: string;
  /** The path and the query. */
  readonly path: string;
  readonly headers: ReadonlyMap<string, string>;
  readonly body: string | Uint8Array | null;
}

export type Fault =
  /** The connection is refused. */
  | "refused"
  /** The connection breaks before the node has read the request. */
  | "lost-request"
  /** The node serves the request and the connection breaks before the answer. */
  | "lost-answer"
  /** The node serves the request and never answers. */
  | "hang"
  | FakeResponse;

export interface FakeResponse {
  readonly status: number;
  readonly body: unknown;
  /**
   * The id of the cluster. By default it is this one, and null means that the response is not from
   * a node.
   */
  readonly cluster?: string | null;
  readonly headers?: Readonly<Record<string, string>>;
}

/** The response of a proxy if the node behind it does not answer. */
export const BAD_GATEWAY: FakeResponse = { status: 502, body: "<html>", cluster: null };

interface StoredRecord {
  readonly value: unknown;
  readonly type: "json" | "text" | "binary";
  readonly revision: number;
  readonly createRevision: number;
  readonly version: number;
}

interface FakeSession {
  lowestUnanswered: number;
  readonly answers: Map<number, { readonly request: string; readonly response: FakeResponse }>;
}

interface BatchedCall extends Pick<SeenRequest, "method" | "path"> {
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

const CLUSTER = "the-cluster";

export class FakeCluster {
  /** The calls of a batch count as requests. */
  readonly seen: SeenRequest[] = [];
  /** The calls of each batch: `PUT path`. */
  readonly batches: (readonly string[])[] = [];
  readonly records = new Map<string, StoredRecord>();
  readonly sessions = new Map<string, FakeSession>();
  /** All writes that took effect, in order: `PUT key value`. */
  readonly applied: string[] = [];
  /** The host and port of the leader; undefined if there is none. */
  leader: string | undefined;
  /** The addresses in the status of a node. */
  members: readonly string[] = ["n1:8001", "n2:8002", "n3:8003"];
  /** Unless this is set, the survey of a new client succeeds at once, past `seen` and `fault`. */
  showsSurvey = false;
  fault: (request: SeenRequest) => Fault | undefined = () => undefined;
  #revision = 0;
  #sessionsOpened = 0;

  constructor(leader: string | undefined) {
    this.leader = leader;
  }

  readonly fetch: Fetch = async (url, init) => {
    const { origin, pathname, search } = new URL(url);
    const request: SeenRequest = {
      endpoint: origin,
      method: init.method,
      path: pathname + search,
      headers: new Map(Object.entries(init.headers)),
      body: init.body,
    };
    const isSurvey = init.headers["accept"] === SURVEY_HEADERS.accept;
    if (isSurvey && !this.showsSurvey) return toResponse(this.serve(request));
    return pathname === BATCH_PATH ? this.#serveBatch(request, init) : this.#answer(request, init);
  };

  /** Each call meets its own fault. A call whose connection breaks gets no line. */
  #serveBatch({ endpoint, headers, body }: SeenRequest, init: FetchInit): FetchResponse {
    const calls: readonly BatchedCall[] = JSON.parse(String(body)).calls;
    this.batches.push(calls.map(({ method, path }) => `${method} ${path}`));
    const start = async (lines: ReadableStreamDefaultController<Uint8Array>): Promise<void> => {
      init.signal.addEventListener("abort", () => lines.error(init.signal.reason));
      const answers = calls.map(async ({ method, path, headers: own = {}, body = null }, at) => {
        const all = new Map([...headers, ...Object.entries(own)]);
        const answer = await this.#answer({ endpoint, method, path, headers: all, body }, init);
        const seconds = answer.headers.get("retry-after");
        const retryAfter = seconds === null ? "" : `,"retryAfter":${seconds}`;
        const head = `{"call":${at},"status":${answer.status}${retryAfter}`;
        lines.enqueue(new TextEncoder().encode(`${head},"body":${await answer.text()}}\n`));
      });
      await Promise.allSettled(answers);
      if (!init.signal.aborted) lines.close();
    };
    const stream = new ReadableStream({ start: (lines) => void start(lines) });
    return new Response(stream, {
      headers: { [CLUSTER_HEADER]: CLUSTER, "content-type": BATCH_TYPE },
    });
  }

  async #answer(request: SeenRequest, init: FetchInit): Promise<FetchResponse> {
    this.seen.push(request);
    await Promise.resolve();
    const fault = this.fault(request);
    if (fault === "refused") throw connectionError("ECONNREFUSED", "connect");
    if (fault === "lost-request") throw connectionError("ECONNRESET", "read");
    if (typeof fault === "object") return toResponse(fault);
    const response = this.serve(request);
    if (fault === "lost-answer") throw connectionError("ECONNRESET", "read");
    if (fault === "hang") await aborted(init);
    return toResponse(response);
  }

  serve(request: SeenRequest): FakeResponse {
    const url = new URL(request.path, request.endpoint);
    if (url.pathname === "/livez") return { status: 200, body: { live: true } };
    if (url.pathname === "/readyz") {
      return this.leader === undefined
        ? failure("NO_LEADER")
        : { status: 200, body: { ready: true } };
    }
    if (url.pathname === "/v1/status") {
      const members = this.members.map((clientAddress) => ({ clientAddress }));
      return { status: 200, body: { leaderId: this.leader === undefined ? null : 1, members } };
    }
    const host = new URL(request.endpoint).host;
    const isAnywhere = url.searchParams.get("consistency") === "stale";
    if (!isAnywhere && host !== this.leader) {
      if (this.leader === undefined) return failure("NO_LEADER");
      if (url.searchParams.get("forward") === "false") return failure("NOT_LEADER", this.leader);
    }
    if (url.pathname === "/v1/sessions") return this.#openSession();
    if (url.pathname.startsWith("/v1/sessions/")) {
      this.sessions.delete(url.pathname.slice("/v1/sessions/".length));
      return { status: 200, body: {} };
    }
    if (url.searchParams.has("count") && this.records.size === 0)
      return { status: 200, body: { count: 0, revision: this.#revision } };
    if (request.body === '{"then":[]}')
      return { status: 200, body: { succeeded: true, revision: this.#revision, results: [] } };
    if (request.method === "GET") return this.#read(keyOf(url));
    return this.#inSession(request, () => this.#write(request, keyOf(url)));
  }

  #openSession(): FakeResponse {
    this.#sessionsOpened += 1;
    const id = `s${this.#sessionsOpened}`;
    this.sessions.set(id, { lowestUnanswered: 1, answers: new Map() });
    return { status: 201, body: { id, ttlMs: 60_000 } };
  }

  #inSession(request: SeenRequest, write: () => FakeResponse): FakeResponse {
    const header = request.headers.get("session");
    if (header === undefined) return write();
    const [id = "", ...numbers] = header.split(";");
    const [sequence = 0, lowest = 0] = numbers.map(Number);
    assert.ok(lowest >= 1 && lowest <= sequence, `a session header that makes sense: ${header}`);
    const session = this.sessions.get(id);
    if (session === undefined) return failure("SESSION_EXPIRED");
    session.lowestUnanswered = Math.max(session.lowestUnanswered, lowest);
    for (const old of session.answers.keys()) {
      if (old < session.lowestUnanswered) session.answers.delete(old);
    }
    if (sequence < session.lowestUnanswered) return failure("SESSION_CONFLICT");
    const fingerprint = `${request.method} ${keyOf(new URL(request.path, request.endpoint))}`;
    const known = session.answers.get(sequence);
    if (known !== undefined) {
      return known.request === fingerprint ? known.response : failure("SESSION_CONFLICT");
    }
    const response = write();
    session.answers.set(sequence, { request: fingerprint, response });
    assert.ok(session.answers.size <= 1_024, "the window of a session is bounded");
    return response;
  }

  #read(key: string): FakeResponse {
    const record = this.records.get(key);
    if (record === undefined) return failure("NOT_FOUND");
    return { status: 200, body: { key, ...record } };
  }

  #write(request: SeenRequest, key: string): FakeResponse {
    const before = this.records.get(key);
    if (!conditionHolds(request, before)) {
      const current = before === undefined ? null : { key, ...before };
      return { status: 412, body: { ...Object(failure("CONDITION_FAILED").body), current } };
    }
    if (request.method === "DELETE") {
      if (before !== undefined) {
        this.#revision += 1;
        this.applied.push(`DELETE ${key}`);
        this.records.delete(key);
      }
      const deleted = before === undefined ? 0 : 1;
      return { status: 200, body: { deleted, revision: this.#revision } };
    }
    this.#revision += 1;
    this.applied.push(`PUT ${key} ${String(request.body)}`);
    const numbers = {
      revision: this.#revision,
      createRevision: before?.createRevision ?? this.#revision,
      version: (before?.version ?? 0) + 1,
    };
    this.records.set(key, { value: String(request.body), type: "text", ...numbers });
    return { status: 200, body: { key, ...numbers } };
  }
}

export function failure(code: ErrorCode, leader?: string): FakeResponse {
  const { status, retryable, outcome } = ERRORS[code];
  const error = { code, message: `refused with ${code}`, outcome, retryable };
  return { status, body: { error: leader === undefined ? error : { ...error, leader } } };
}

/** Returns an error like those of Node's fetch. */
export function connectionError(code: string, syscall: string): TypeError {
  const cause = Object.assign(new Error(`${syscall} ${code}`), { code, syscall });
  return new TypeError("fetch failed", { cause });
}

function conditionHolds({ headers }: SeenRequest, before: StoredRecord | undefined): boolean {
  const ifMatch = headers.get("if-match");
  if (headers.get("if-none-match") === "*" && before !== undefined) return false;
  if (ifMatch === undefined) return true;
  if (before === undefined) return false;
  return ifMatch === "*" || ifMatch === `"${before.revision}"`;
}

function keyOf(url: URL): string {
  return url.searchParams.get("key") ?? decodeURIComponent(url.pathname.slice("/v1/kv/".length));
}

function toResponse(response: FakeResponse): FetchResponse {
  const { status, body, headers = {}, cluster = CLUSTER } = response;
  const text = typeof body === "string" ? body : JSON.stringify(body);
  const given = new Map(Object.entries(headers));
  return {
    status,
    headers: { get: (name) => (name === CLUSTER_HEADER ? cluster : (given.get(name) ?? null)) },
    text: async () => text,
    arrayBuffer: async () => new TextEncoder().encode(text).buffer,
    body: { getReader: () => readerOf(text) },
  };
}

/** Returns the whole text at once, and then the end. */
function readerOf(text: string): StreamReader {
  const chunks = [new TextEncoder().encode(text)];
  return { read: async () => ({ value: chunks.shift() }), cancel: async () => {} };
}

/** Never resolves. Rejects as fetch does when its signal is aborted. */
function aborted({ signal }: FetchInit): Promise<never> {
  return new Promise((_, reject) => {
    const abort = () => reject(new DOMException("This operation was aborted", "AbortError"));
    if (signal.aborted) abort();
    signal.addEventListener("abort", abort, { once: true });
  });
}
