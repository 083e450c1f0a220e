/**
 * What the client port checks, for a node whose requests come through a program. Such a node does
 * not know where the program listens, so it judges each request (docs/design/api.md).
 */
import { isLoopback } from "../../../platform/address.ts";
import type { App } from "../app.ts";
import { answerFetch, type Received } from "../request/fetch-request.ts";
import { toResponse } from "../response/answer.ts";
import { refuse } from "../response/error-response.ts";
import type { NodeHeaders } from "../response/node-headers.ts";
import type { RequestRefusal } from "../response/refusal.ts";
import { Origins } from "./origins.ts";
import { SiteCheck } from "./site-check.ts";

/** A proxy on this machine has a loopback address, and may replace the Host. */
const FORWARDING = /^(?:forwarded|via|x-forwarded-.*|.*-(?:real|client|connecting)-ip)$/u;

interface EmbeddedOptions {
  readonly insecure: boolean;
  readonly allowedHosts: readonly string[];
  readonly allowedOrigins: readonly string[];
}

interface Served {
  readonly app: App;
  readonly headers: NodeHeaders;
}

export class EmbeddedPort {
  readonly #options: EmbeddedOptions;
  readonly #sites: SiteCheck;
  readonly #loopback = new SiteCheck({ bindAddress: "127.0.0.1" });
  readonly #origins: Origins;

  constructor(options: EmbeddedOptions) {
    const { allowedHosts, allowedOrigins } = options;
    this.#options = options;
    this.#sites = new SiteCheck({ bindAddress: "localhost", allowedHosts, allowedOrigins });
    this.#origins = new Origins(allowedOrigins);
  }

  async answer(served: Served, request: Request, received: Received): Promise<Response> {
    const response = await this.#answer(served, request, received);
    const added: Record<string, string> = {};
    this.#origins.addTo(added, request.headers.get("origin") ?? undefined);
    for (const [name, value] of Object.entries(added)) response.headers.set(name, value);
    return response;
  }

  async #answer(served: Served, request: Request, received: Received): Promise<Response> {
    const { remoteAddress } = received;
    const named = request.headers.get("host");
    const isInProcess = remoteAddress === undefined && named === null;
    // In HTTP/2, only the URL has the host.
    const host = named ?? new URL(request.url).host;
    const checksHost = !isInProcess && this.#options.allowedHosts.length > 0;
    const refusal =
      (checksHost ? this.#sites.checkHost(host) : undefined) ?? this.#checkOrigin(request, host);
    if (refusal !== undefined) return toResponse(refuse({ awaitsContinue: false }, refusal));
    if (isPreflight(request)) {
      return new Response(null, { status: 204, headers: this.#origins.preflightHeaders() });
    }
    const isTrusted =
      this.#options.insecure || isInProcess || this.#isLocal(request, host, remoteAddress);
    const { app, headers } = served;
    return await answerFetch(app, headers, request, { ...received, needsToken: !isTrusted });
  }

  /** Follows the rule of request-gate.ts. */
  #checkOrigin(request: Request, host: string): RequestRefusal | undefined {
    const origin = request.headers.get("origin");
    if (origin === null || request.method === "GET" || request.method === "HEAD") return undefined;
    return this.#sites.checkOrigin(origin, isPreflight(request) ? undefined : host);
  }

  /** Any client can send a loopback Host, and a page with DNS rebinding has a loopback address. */
  #isLocal({ headers }: Request, host: string, address: string | undefined): boolean {
    if (address === undefined || !isLoopback(address)) return false;
    if (this.#loopback.checkHost(host) !== undefined) return false;
    return ![...headers.keys()].some((name) => FORWARDING.test(name));
  }
}

function isPreflight({ method, headers }: Request): boolean {
  return method === "OPTIONS" && headers.has("access-control-request-method");
}
