/** Sends generated requests to one node, and removes from its answers what is random or a time. */
import { once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { text } from "node:stream/consumers";
import type { Generated } from "./requests.ts";

const OWN_HEADERS = /^(?:Date|Content-Length|Server-Timing|X-Raft-Kv-Cluster|.*Kept.*)$/u;
const OWN_NUMBERS =
  /"(time|ttlMs|expiresAt|expiresInMs|idleMs|oldestMs|dueInMs|keptMs|triedAt|lease|behind)":\d+/gu;
const OWN_TEXTS = /"(message|token|ticket|clusterId|join|\w+Address|leader)":"(?:[^"\\]|\\.)*"/gu;
/** The routes for Redis commands have the message in one text with the code. */
const OWN_MESSAGE = /^(\{"error":"FORBIDDEN) .*/u;
const OWN_IDS = /"id":(?:\d{6,}|"[^"]+")|"\d{13}-[\d.]+"/gu;
const OWN_VERSION = /^raft-kv \S+,/u;
/** These answers describe the process, or depend on the order of random ids or on timing. */
const ONLY_FIELDS = /^GET \/(?:v1\/(?:status|cluster|clients|events|leases|watch)|openapi\.json)$/u;
const ONLY_HEAD = /^GET \/(?:v1\/(?:backup|journal)|metrics|.*\.(?:js|css))$/u;

export function byAdmin(method: string, path: string, body = ""): Generated {
  return { method, path, body, param: "", query: [], headers: {}, token: "ADMIN" };
}

export class ComparedNode {
  readonly ids: Record<string, string> = { LEASE: "7", SESSION: "s", JOB: "1-1", TOKEN: "7" };
  readonly #url: string;

  constructor(url: string) {
    this.#url = url;
  }

  async document(): Promise<unknown> {
    const headers = { Authorization: `Bearer ${this.ids["ADMIN"]}` };
    return await (await fetch(`${this.#url}/openapi.json`, { headers })).json();
  }

  /** Resolves with status, headers and body as one text. */
  async ask(sent: Generated): Promise<string> {
    const own = (given: string): string =>
      given.replace(/\b[A-Z]{3,}\b/gu, (name) => this.ids[name] ?? name);
    const { method, token } = sent;
    const path = own(`${sent.path.replace(/:\w+/u, sent.param)}?${sent.query.join("&")}`);
    const body = Buffer.from(own(sent.body));
    const headers = {
      ...Object.fromEntries(
        Object.entries(sent.headers).map(([name, value]) => [name, own(value)]),
      ),
      ...(token in this.ids ? { Authorization: `Bearer ${this.ids[token]}` } : {}),
      "Content-Length": body.length,
    };
    // A connection that node:http has taken over would never reach the accelerator again.
    const outgoing = request(this.#url, { method, path, headers, agent: false }).end(body);
    const answer: IncomingMessage = (await once(outgoing, "response"))[0];
    const isEndless = answer.headers["content-type"] === "text/event-stream";
    const received = isEndless ? "" : await text(answer);
    answer.destroy();
    const isSuccess = (answer.statusCode ?? 0) < 300 && received !== "";
    const call = isSuccess ? `${method} ${sent.path}` : "";
    this.#remember(call, received);
    // The group of a new queue is created after the answer, and before any later write.
    if (call === "POST /v1/queues/:name") await this.ask(byAdmin("DELETE", "/v1/kv/absent"));
    const lines = headerLines(answer, method);
    const all = `${answer.statusCode} ${comparable(call, received)}\n${lines}`;
    // A long poll returns as much history as it can read in one slice of time.
    return call === "GET /v1/watch" ? all.replace(/Revision: \d+/u, "Revision") : all;
  }

  #remember(call: string, body: string): void {
    if (!call.startsWith("POST")) return;
    const { id, token, name } = JSON.parse(body);
    if (call === "POST /v1/leases") this.ids["LEASE"] = String(id);
    if (call === "POST /v1/sessions") this.ids["SESSION"] = id;
    if (call === "POST /v1/queues/:name") this.ids["JOB"] = id;
    if (call === "POST /v1/locks/:name") this.ids["TOKEN"] = String(token);
    if (call === "POST /v1/tokens") this.ids[name.toUpperCase()] = token;
  }
}

function headerLines({ rawHeaders }: IncomingMessage, method: string): string {
  return rawHeaders
    .flatMap((name, at) => {
      // The length is optional in an answer to HEAD.
      if (at % 2 === 1 || (method === "HEAD" && name === "Content-Length")) return [];
      return OWN_HEADERS.test(name) ? name : `${name}: ${rawHeaders[at + 1]}`;
    })
    .sort((one, other) => one.localeCompare(other))
    .join("; ");
}

function comparable(call: string, body: string): string {
  if (ONLY_HEAD.test(call)) return "";
  if (ONLY_FIELDS.test(call)) return Object.keys(JSON.parse(body)).join();
  if (call === "GET /") return body.replace(OWN_VERSION, "raft-kv,");
  if (OWN_MESSAGE.test(body)) return body.replace(OWN_MESSAGE, "$1");
  const masked = body.replace(OWN_NUMBERS, "$1").replace(OWN_TEXTS, "$1").replace(OWN_IDS, "id");
  // The cursor of a stream contains the id of an entry.
  return call.includes("/collections/") ? masked.replace(/"cursor":"[^"]+"/u, "cursor") : masked;
}
