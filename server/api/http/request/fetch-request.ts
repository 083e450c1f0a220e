/**
 * A Fetch Request for the handlers, for programs that embed the application without a socket.
 * `fetch` has already resolved dot segments in the path, so such keys must be sent as `?key=`.
 */

import type { App } from "../app.ts";
import { type Answer, toResponse } from "../response/answer.ts";
import type { NodeHeaders } from "../response/node-headers.ts";
import { badRequest, type RequestRefusal, tooLarge } from "../response/refusal.ts";
import type { OpenedStream, RequestView, StreamEvents } from "./request-view.ts";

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
  received: Received = {},
): Promise<Response> {
  const answer =
    slashBehind(request, received) ?? (await app.answer(new FetchRequest(request, received)));
  node.addTo(answer.headers);
  return toResponse(answer);
}

/**
 * A page loads its files relative to its own URL, so a browser that requests `/kv`, where the
 * application is mounted, is redirected to `/kv/`.
 */
function slashBehind(request: Request, { prefix = "" }: Received): Answer | undefined {
  const { pathname } = new URL(request.url);
  const wantsPage = request.headers.get("accept")?.includes("text/html") === true;
  if (prefix === "" || pathname !== prefix || !wantsPage) return undefined;
  const place = pathname.slice(pathname.lastIndexOf("/") + 1);
  return { status: 307, headers: { Location: `./${place}/` }, body: null };
}

/** An endless answer, whose body is a stream. */
export function openFetchedStream(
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
  return { answer: { status: 200, headers: { ...headers }, body: pipe.readable }, sink };
}

class FetchRequest implements RequestView {
  readonly target: string;
  readonly awaitsContinue = false;
  readonly remoteAddress: string | undefined;
  readonly #request: Request;

  constructor(request: Request, { prefix = "", remoteAddress }: Received) {
    const { pathname, search } = new URL(request.url);
    this.target = (pathname.slice(prefix.length) || "/") + search;
    this.remoteAddress = remoteAddress;
    this.#request = request;
  }

  get method(): string {
    return this.#request.method;
  }

  header(name: string): string | undefined {
    return this.#request.headers.get(name) ?? undefined;
  }

  /**
   * A server aborts the request of a client that has disconnected, and other callers can do the
   * same.
   */
  whenGone(run: (who: "client" | "server") => void): void {
    this.#request.signal.addEventListener("abort", () => run("client"), { once: true });
  }

  openStream(headers: Record<string, string>, events: StreamEvents): OpenedStream | RequestRefusal {
    return openFetchedStream(headers, events);
  }

  body(bytesMax: number, done: (body: Buffer | RequestRefusal) => void): void {
    void this.#read(bytesMax).then(done);
  }

  async #read(bytesMax: number): Promise<Buffer | RequestRefusal> {
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    try {
      for await (const chunk of this.#request.body ?? []) {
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
