/** The routes of the static files (pages.ts). */

import { welcome } from "./admin/status-routes.ts";
import { toResponse } from "./response/answer.ts";
import { Resource } from "./routing/resource.ts";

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
