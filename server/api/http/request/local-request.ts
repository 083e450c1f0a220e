/**
 * A request from within this process for the handlers. Only the answer is a Fetch object: a
 * Request, its headers and the stream of its body would cost more than most answers.
 */

import type { App } from "../app.ts";
import { toResponse } from "../response/answer.ts";
import type { NodeHeaders } from "../response/node-headers.ts";
import { type RequestRefusal, tooLarge } from "../response/refusal.ts";
import type { RequestView } from "./request-view.ts";
import { SocketlessRequest } from "./socketless-request.ts";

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
    const abort = (): void => reject(signal.reason);
    if (signal.aborted) {
      abort();
      return;
    }
    signal.addEventListener("abort", abort, { once: true });
    const view = new LocalView(request, targetOf(url));
    void Promise.resolve(app.answer(view)).then((answer) => {
      node.addTo(answer.headers);
      signal.removeEventListener("abort", abort);
      resolve(toResponse(answer));
    }, reject);
  });
}

/** Returns path and query of a URL. */
function targetOf(url: string): string {
  return url.slice(url.indexOf("/", url.indexOf("://") + 3));
}

class LocalView extends SocketlessRequest<LocalRequest> implements RequestView {
  header(name: string): string | undefined {
    return this.given.headers[name];
  }

  body(bytesMax: number, done: (body: Buffer | RequestRefusal) => void): void {
    const { body } = this.given;
    const bytes = body === null ? Buffer.alloc(0) : Buffer.from(body);
    queueMicrotask(() => done(bytes.length > bytesMax ? tooLarge(bytesMax) : bytes));
  }
}
