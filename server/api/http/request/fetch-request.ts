/**
 * A Fetch Request for the handlers, for programs that embed the application without a socket.
 * `fetch` has already resolved dot segments in the path, so such keys must be sent as `?key=`.
 */

import type { App } from "../app.ts";
import { type Answer, toResponse } from "../response/answer.ts";
import type { NodeHeaders } from "../response/node-headers.ts";
import { badRequest, type RequestRefusal, tooLarge } from "../response/refusal.ts";
import type { RequestView } from "./request-view.ts";
import { SocketlessRequest } from "./socketless-request.ts";

/** Data that the request does not contain. */
export interface Received {
  /** The path at which the application is mounted. */
  readonly prefix?: string;
  readonly remoteAddress?: string | undefined;
}

export async function answerFetch(
  app: App,
  node: NodeHeaders,
  request: Request,
  { prefix = "", remoteAddress }: Received = {},
): Promise<Response> {
  const { pathname, search } = new URL(request.url);
  const target = (pathname.slice(prefix.length) || "/") + search;
  const view = new FetchRequest(request, target, remoteAddress);
  const answer = slashBehind(request, pathname, prefix) ?? (await app.answer(view));
  node.addTo(answer.headers);
  return toResponse(answer);
}

/**
 * A page loads its files relative to its own URL, so a browser that requests `/kv`, where the
 * application is mounted, is redirected to `/kv/`.
 */
function slashBehind(request: Request, pathname: string, prefix: string): Answer | undefined {
  const wantsPage = request.headers.get("accept")?.includes("text/html") === true;
  if (prefix === "" || pathname !== prefix || !wantsPage) return undefined;
  const place = pathname.slice(pathname.lastIndexOf("/") + 1);
  return { status: 307, headers: { Location: `./${place}/` }, body: null };
}

class FetchRequest extends SocketlessRequest<Request> implements RequestView {
  header(name: string): string | undefined {
    return this.given.headers.get(name) ?? undefined;
  }

  body(bytesMax: number, done: (body: Buffer | RequestRefusal) => void): void {
    void this.#read(bytesMax).then(done);
  }

  async #read(bytesMax: number): Promise<Buffer | RequestRefusal> {
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    try {
      for await (const chunk of this.given.body ?? []) {
        bytes += chunk.length;
        if (bytes > bytesMax) return tooLarge(bytesMax);
        chunks.push(chunk);
      }
    } catch {
      return badRequest("The body is incomplete.");
    }
    return Buffer.concat(chunks);
  }
}
