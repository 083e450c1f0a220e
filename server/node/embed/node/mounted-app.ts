/**
 * The HTTP API as a Hono application that can be mounted in another one, below any path. The
 * program may have another copy of Hono, of version 4 or 5, whose requests arrive here.
 */
import { type Context, Hono } from "hono";

/** Answers a request whose path begins with `prefix`, which is ignored. */
export type AnswerBelow = (
  request: Request,
  prefix: string,
  remoteAddress: string | undefined,
) => Promise<Response>;

export function mountedApp(answer: AnswerBelow): Hono {
  const app = new Hono();
  app.all("*", (c) => answer(c.req.raw, prefixOf(c), remoteAddressOf(c.env)));
  return app;
}

/** Returns `/kv` for `/kv/v1/status` if it is mounted at `/kv` or `/:place`. */
function prefixOf({ req }: Context): string {
  const segments = routePathOf(req).split("/").length - 2;
  const { pathname } = new URL(req.raw.url);
  return pathname
    .split("/")
    .slice(0, segments + 1)
    .join("/");
}

type Matches = readonly (readonly [
  readonly [handler: unknown, route: { readonly path: string }],
])[];

/**
 * Returns the pattern of the route that matched. Hono 5 has replaced `req.routePath` by a helper,
 * which reads the router's result under a symbol of its own copy of Hono. The bundled helper has
 * another symbol than the program's requests, so this looks for the symbol on the request.
 */
function routePathOf(req: Context["req"]): string {
  const ofVersion4: unknown = req.routePath;
  if (typeof ofVersion4 === "string") return ofVersion4;
  for (const symbol of Object.getOwnPropertySymbols(Object.getPrototypeOf(req))) {
    const result: readonly [Matches?] | undefined = Reflect.get(req, symbol);
    const path = result?.[0]?.[req.routeIndex]?.[0]?.[1]?.path;
    if (typeof path === "string") return path;
  }
  throw new Error("node.app needs Hono 4 or 5; with another version, use node.fetch");
}

/** Only the adapter for Node.js knows the address of the client. */
export function remoteAddressOf(env: unknown): string | undefined {
  const { incoming } = (env ?? {}) as { incoming?: { socket?: { remoteAddress?: string } } };
  return incoming?.socket?.remoteAddress;
}
