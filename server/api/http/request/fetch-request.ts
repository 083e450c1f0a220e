/**
 * Calls the application without a socket, for programs that embed it and for the simulator. A
 * Request has already resolved dot segments in its path, so such keys must be sent as `?key=`.
 */
import type { App } from "../app.ts";
import type { NodeHeaders } from "../response/node-headers.ts";
import { badRequest, type RequestRefusal, tooLarge } from "../response/refusal.ts";
import { NO_BODY } from "./json-fields.ts";
import type { OpenedStream, RequestView, StreamEvents } from "./request-view.ts";

/** Data that the request does not contain. */
export interface Received {
  /** The path at which the application is mounted. */
  readonly prefix?: string;
  readonly remoteAddress?: string | undefined;
  readonly needsToken?: RequestView["needsToken"];
  /** Path and query before the Request normalised them. */
  readonly target?: string;
  /** Replaces the signal of the Request, which stops following another one once it is garbage. */
  readonly signal?: AbortSignal;
  /** Carries an endless answer in the place of the Response's body. */
  readonly openStream?: RequestView["openStream"];
}

export async function answerFetch(
  app: App,
  node: NodeHeaders,
  request: Request,
  received: Received = {},
): Promise<Response> {
  const { prefix = "", remoteAddress, openStream = streamInBody } = received;
  const { pathname, search } = new URL(request.url);
  const { waiting } = app;
  const stops: (() => void)[] = [];
  const view: RequestView = {
    method: request.method,
    target: received.target ?? (pathname.slice(prefix.length) || "/") + search,
    awaitsContinue: false,
    remoteAddress,
    needsToken: received.needsToken,
    openStream,
    header: (name) => request.headers.get(name) ?? undefined,
    body: (bytesMax) => bodyOf(request, bytesMax),
    // A server aborts the request of a client that has disconnected.
    whenGone: (run) => {
      const { signal = request.signal } = received;
      const stop = (): void => run("server");
      stops.push(stop);
      waiting.add(stop);
      if (signal.aborted) run("client");
      else signal.addEventListener("abort", () => run("client"), { once: true });
    },
  };
  let response: Response;
  try {
    response = slashBehind(request, pathname, prefix) ?? (await app.fetch(request, view));
  } finally {
    for (const stop of stops) waiting.delete(stop);
  }
  const headers: Record<string, string> = {};
  node.addTo(headers);
  for (const [name, value] of Object.entries(headers)) {
    if (!response.headers.has(name)) response.headers.set(name, value);
  }
  return response;
}

/**
 * A page loads its files relative to its own URL, so a browser that requests `/kv`, where the
 * application is mounted, is redirected to `/kv/`.
 */
function slashBehind(request: Request, pathname: string, prefix: string): Response | undefined {
  const wantsPage = request.headers.get("accept")?.includes("text/html") === true;
  if (prefix === "" || pathname !== prefix || !wantsPage) return undefined;
  const place = pathname.slice(pathname.lastIndexOf("/") + 1);
  return new Response(null, { status: 307, headers: { Location: `./${place}/` } });
}

async function bodyOf(request: Request, bytesMax: number): Promise<Buffer | RequestRefusal> {
  // A server cannot put the body of a GET into a Request, but passes its length on.
  if (request.body === null && Number(request.headers.get("content-length")) > "{}".length)
    return NO_BODY;
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  try {
    for await (const chunk of request.body ?? []) {
      bytes += chunk.length;
      if (bytes > bytesMax) return tooLarge(bytesMax);
      chunks.push(chunk);
    }
  } catch {
    return badRequest("The body is incomplete.");
  }
  return Buffer.concat(chunks);
}

function streamInBody(
  headers: Record<string, string>,
  { drained, closed }: StreamEvents,
): OpenedStream {
  const pipe = new TransformStream<Uint8Array, Uint8Array>();
  const writer = pipe.writable.getWriter();
  writer.closed.then(closed, closed);
  const sink = {
    unsentBytes: 0,
    write(bytes: Uint8Array): boolean {
      // `closed` reports that nobody reads any more.
      writer.write(bytes).catch(() => {});
      sink.unsentBytes = bytes.length;
      writer.ready.then(drained, () => {});
      return false;
    },
    end: () => void writer.close().catch(() => {}),
  };
  return { response: new Response(pipe.readable, { headers: { ...headers } }), sink };
}
