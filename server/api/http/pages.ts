/**
 * Static files of a node: the dashboard, the API document with its page, and the playground. The
 * build creates them, and they contain no data of the cluster.
 */
import { welcome } from "./admin/status-routes.ts";
import { plainHeaders, toResponse } from "./response/answer.ts";
import { respondError } from "./response/error-response.ts";
import { Resource } from "./routing/resource.ts";

/** Returns the bytes of a file; undefined if this build does not have it. */
export type ReadPage = (name: string) => Uint8Array | undefined;

/** By path. The pages refer to the other files relative to their own URL. */
const FILES = [
  ["/docs", "index.html", "text/html"],
  ["/docs/page.css", "page.css", "text/css"],
  ["/docs/page.js", "page.js", "text/javascript"],
  ["/dashboard/page.css", "dashboard.css", "text/css"],
  ["/dashboard/page.js", "dashboard.js", "text/javascript"],
  ["/playground", "playground.html", "text/html"],
  ["/playground/page.css", "playground.css", "text/css"],
  ["/playground/page.js", "playground.js", "text/javascript"],
] as const;
const DASHBOARD = "dashboard.html";
const PAGE = { method: "GET", id: undefined, right: "public", answers: [] } as const;

/** Only scripts and styles of this node may run, and no text may become markup. */
const POLICY = [
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'",
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
].join("; ");

export const pageRoutes = new Resource("Nodes");

pageRoutes.add(
  {
    method: "GET",
    path: "/openapi.json",
    id: "getDocument",
    summary: "This document",
    right: "public",
    answers: [{ status: 200, says: "OpenAPI 3.1.", content: { "application/json": "text" } }],
  },
  (c) => c.var.deps.pages.respond("openapi.json", "application/json"),
);

for (const [path, name, type] of FILES) {
  pageRoutes.add({ ...PAGE, path, summary: name }, (c) =>
    c.var.deps.pages.respond(name, `${type}; charset=utf-8`),
  );
}

pageRoutes.add(
  {
    ...PAGE,
    path: "/",
    summary: "The dashboard for browsers, and a list of calls for other clients",
    middleware: async (c, next) => {
      const { pages, version } = c.var.deps;
      const isBrowser = c.req.header("accept")?.includes("text/html") === true;
      return isBrowser && pages.has(DASHBOARD) ? next() : toResponse(welcome(version));
    },
  },
  (c) => c.var.deps.pages.respond(DASHBOARD, "text/html; charset=utf-8"),
);

export class Pages {
  readonly #read: ReadPage;
  readonly #kept = new Map<string, Uint8Array>();

  constructor(read: ReadPage) {
    this.#read = read;
  }

  has(name: string): boolean {
    return this.#bytesOf(name) !== undefined;
  }

  respond(name: string, type: string): Response {
    const bytes = this.#bytesOf(name);
    if (bytes === undefined) {
      return respondError("NO_SUCH_ROUTE", "This node was built without its web pages.");
    }
    const headers = {
      ...plainHeaders(),
      "Content-Type": type,
      "Content-Security-Policy": POLICY,
      "X-Content-Type-Options": "nosniff",
      "Referrer-Policy": "no-referrer",
    };
    return new Response(bytes, { headers });
  }

  /** Reads each file once. */
  #bytesOf(name: string): Uint8Array | undefined {
    const bytes = this.#kept.get(name) ?? this.#read(name);
    if (bytes !== undefined) this.#kept.set(name, bytes);
    return bytes;
  }
}
