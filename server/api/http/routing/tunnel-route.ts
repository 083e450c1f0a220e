/** The route for requests whose URL is in their body (request/tunnel.ts). */
import type { Hono } from "hono";
import * as z from "zod";
import { TUNNEL_PATH } from "../../../../clients/contract.ts";
import { QUERY } from "../request/parameters.ts";
import { TUNNELLED } from "../request/tunnel.ts";
import { Resource } from "./resource.ts";
import type { Env } from "./route.ts";

/** `api` answers the requests within. */
export function tunnelRoutes(api: Hono<Env>): Resource {
  const routes = new Resource("Keys");
  routes.add(
    {
      method: "POST",
      path: TUNNEL_PATH,
      id: "tunnel",
      summary: "Send a URL that is too long or must not change: method and URL, a line feed, body",
      right: "token",
      query: z.object({
        db: QUERY.db,
        ticket: z.string().optional().describe("Replaces the token, for a watch."),
      }),
      body: TUNNELLED,
      answers: [
        {
          status: 200,
          says: "The response to the request within, whatever its status.",
          content: { "application/json": z.looseObject({}), "*/*": "bytes" },
        },
      ],
    },
    (c) => {
      const request = c.var.body;
      const { method, target } = request;
      request.record?.retarget(method, target);
      // The router reads the target from the bindings.
      const fetched = new Request(c.req.url, { method, headers: c.req.raw.headers });
      return api.fetch(fetched, { services: c.env.services, request });
    },
  );
  return routes;
}
