/**
 * Keeps the pages of other web sites away from a port that speaks HTTP.
 *
 * A page can point its own host name at 127.0.0.1 (DNS rebinding), so a server on loopback only
 * accepts known names, and so does every server with configured names. And a page can send simple
 * cross-site requests without a preflight (CSRF), so a write with a foreign Origin is refused.
 */
import { isLoopback } from "../../../platform/address.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";

export interface SiteOptions {
  /** The address to listen on. On a loopback address, only known host names are accepted. */
  readonly bindAddress: string;
  /** The host name under which other nodes refer clients to this one. */
  readonly ownHost?: string | undefined;
  /**
   * Additional host names without ports. Any of them turns the check of the Host header on; `*`
   * turns it off.
   */
  readonly allowedHosts?: readonly string[] | undefined;
  /** Origins whose pages may use this server, besides its own: `https://app.example`. */
  readonly allowedOrigins?: readonly string[] | undefined;
}

export class SiteCheck {
  readonly #knownHosts: ReadonlySet<string> | undefined;
  readonly #allowedOrigins: ReadonlySet<string>;
  /** Most requests of a node have the same Host, so it is parsed only once. */
  #lastGoodHost: string | undefined;

  constructor(options: SiteOptions) {
    const { bindAddress, ownHost = bindAddress, allowedHosts = [] } = options;
    const names = [bindAddress, ownHost, ...allowedHosts].map(asHostName);
    const isAny = allowedHosts.includes("*");
    const isRestricted = !isAny && (isLoopback(bindAddress) || allowedHosts.length > 0);
    this.#knownHosts = isRestricted ? new Set(names) : undefined;
    this.#allowedOrigins = new Set(options.allowedOrigins);
  }

  checkHost(host: string): RequestRefusal | undefined {
    if (host === this.#lastGoodHost) return undefined;
    const name = hostName(host);
    if (name === undefined)
      return badRequest("The Host header must be a host with an optional port.");
    const isKnown = this.#knownHosts?.has(name) ?? true;
    if (!isKnown && !isLoopback(name.replace(/^\[|\]$/g, ""))) {
      const message = "This node does not accept that Host; --allowed-hosts adds names.";
      return new RequestRefusal("UNKNOWN_HOST", message);
    }
    this.#lastGoodHost = host;
    return undefined;
  }

  /** For a request that may write. Without `host`, no origin is the server's own. */
  checkOrigin(origin: string, host: string | undefined): RequestRefusal | undefined {
    if (this.#allowedOrigins.has(origin)) return undefined;
    const authority = /^https?:\/\/(.+)$/i.exec(origin)?.[1];
    if (authority !== undefined && authority.toLowerCase() === host?.toLowerCase()) {
      return undefined;
    }
    const message =
      "Pages of other web sites may not write here; --allowed-origins adds exceptions. A proxy must pass on the Host header with its port (nginx: proxy_set_header Host $http_host).";
    return new RequestRefusal("FORBIDDEN", message);
  }
}

/** Returns the name of `name:port` in lower case, with brackets; undefined if it is neither. */
function hostName(host: string): string | undefined {
  const match = /^([a-z0-9._-]+|\[[0-9a-f:.]+\])(?::\d{1,5})?$/i.exec(host);
  return match?.[1]?.toLowerCase();
}

/** Returns an address or a name in the format of a Host header. */
function asHostName(host: string): string {
  return host.includes(":") && !host.startsWith("[") ? `[${host}]` : host.toLowerCase();
}
