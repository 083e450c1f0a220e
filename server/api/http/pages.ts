/**
 * Static files of a node: the dashboard, the API document with its page, and the playground. The
 * build creates them, and they contain no data of the cluster.
 */

import { parseQuery } from "./request/query.ts";
import type { RequestView } from "./request/request-view.ts";
import { type Answer, plainHeaders } from "./response/answer.ts";
import { errorResponse, refuse } from "./response/error-response.ts";
import { RequestRefusal } from "./response/refusal.ts";

/** Returns the bytes of a file; undefined if this build does not have it. */
export type ReadPage = (name: string) => Uint8Array | undefined;

interface File {
  readonly name: string;
  readonly type: string;
}

/** The page for browsers at `/`. Other clients get a list of calls. */
export const DASHBOARD: File = { name: "dashboard.html", type: "text/html; charset=utf-8" };

/** By path. The pages refer to the other files relative to their own URL. */
export const PAGES: ReadonlyMap<string, File> = new Map([
  ["/openapi.json", { name: "openapi.json", type: "application/json" }],
  ["/docs", { name: "index.html", type: "text/html; charset=utf-8" }],
  ["/docs/page.css", { name: "page.css", type: "text/css; charset=utf-8" }],
  ["/docs/page.js", { name: "page.js", type: "text/javascript; charset=utf-8" }],
  ["/dashboard/page.css", { name: "dashboard.css", type: "text/css; charset=utf-8" }],
  ["/dashboard/page.js", { name: "dashboard.js", type: "text/javascript; charset=utf-8" }],
  ["/playground", { name: "playground.html", type: "text/html; charset=utf-8" }],
  ["/playground/page.css", { name: "playground.css", type: "text/css; charset=utf-8" }],
  ["/playground/page.js", { name: "playground.js", type: "text/javascript; charset=utf-8" }],
]);

/** Only scripts and styles of this node may run, and no text may become markup. */
const POLICY = [
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'",
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
].join("; ");

const NO_PARAMETERS: ReadonlySet<string> = new Set();

export class Pages {
  readonly #read: ReadPage;
  readonly #kept = new Map<string, Uint8Array>();

  constructor(read: ReadPage) {
    this.#read = read;
  }

  has({ name }: File): boolean {
    return this.#bytesOf(name) !== undefined;
  }

  answer(request: RequestView, { name, type }: File): Answer {
    const query = parseQuery(request.target, NO_PARAMETERS);
    if (query instanceof RequestRefusal) return refuse(request, query);
    const bytes = this.#bytesOf(name);
    if (bytes === undefined) {
      return errorResponse("NO_SUCH_ROUTE", "This node was built without its web pages.");
    }
    const headers = {
      ...plainHeaders(),
      "Content-Type": type,
      "Content-Security-Policy": POLICY,
      "X-Content-Type-Options": "nosniff",
      "Referrer-Policy": "no-referrer",
    };
    return { status: 200, headers, body: bytes };
  }

  /** Reads each file once. */
  #bytesOf(name: string): Uint8Array | undefined {
    const bytes = this.#kept.get(name) ?? this.#read(name);
    if (bytes !== undefined) this.#kept.set(name, bytes);
    return bytes;
  }
}
