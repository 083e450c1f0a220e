/**
 * The `fetch` of a client in this process. With an accelerator, frequent calls need no Request,
 * which with its headers and the stream of its body would cost more than most answers.
 */
import type { App } from "../app.ts";
import { answerFetch } from "../request/fetch-request.ts";
import { toResponse } from "../response/answer.ts";
import type { NodeHeaders } from "../response/node-headers.ts";
import { tooLarge } from "../response/refusal.ts";

export interface LocalRequest {
  readonly method: string;
  /** The names must be in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array | null;
  readonly signal: AbortSignal;
}

/** Rejects if the signal fires, as `fetch` does. */
export function answerLocally(
  app: App,
  node: NodeHeaders,
  url: string,
  request: LocalRequest,
): Promise<Response> {
  const { signal } = request;
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const abort = (): void => reject(signal.reason);
    signal.addEventListener("abort", abort, { once: true });
    responseTo(app, node, url, request).then((response) => {
      signal.removeEventListener("abort", abort);
      resolve(response);
    }, reject);
  });
}

async function responseTo(
  app: App,
  node: NodeHeaders,
  url: string,
  request: LocalRequest,
): Promise<Response> {
  const { accelerator } = app;
  const { method, headers, body, signal } = request;
  const target = url.slice(url.indexOf("/", url.indexOf("://") + 3));
  const route = accelerator?.routeOf(method, target);
  if (accelerator === undefined || route === undefined) {
    const fetched = new Request(url, { method, headers, body });
    return answerFetch(app, node, fetched, { target, signal });
  }
  const bytes = Buffer.from(body ?? "");
  const answer = await accelerator.answer(route, {
    method,
    target,
    awaitsContinue: false,
    remoteAddress: undefined,
    header: (name) => headers[name],
    body: (bytesMax) => (bytes.length > bytesMax ? tooLarge(bytesMax) : bytes),
  });
  node.addTo(answer.headers);
  return toResponse(answer);
}
