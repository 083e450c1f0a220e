/** Sends a request whose URL is too long for nodes and proxies with that URL in its body. */
import { API_PREFIX, LIMITS, TUNNEL_PATH } from "../contract.ts";
import type { Fetch } from "./http-try.ts";

/** Leaves room for a database, and for the rest of the request line, which proxies count, too. */
const TARGET_BYTES_MAX = LIMITS.urlBytesMax - 32;

/** `endpoints` are the configured ones, which may have a path. A leader's address has none. */
export function withTunnel(fetch: Fetch, endpoints: readonly string[]): Fetch {
  return (url, init) => {
    if (url.length <= TARGET_BYTES_MAX) return fetch(url, init);
    const pathAt = url.indexOf("/", url.indexOf("//") + 2);
    if (url.length - pathAt <= TARGET_BYTES_MAX) return fetch(url, init);
    const endpoint =
      endpoints.find((one) => url.startsWith(`${one}${API_PREFIX}/`)) ?? url.slice(0, pathAt);
    const line = `${init.method} ${url.slice(endpoint.length)}\n`;
    const { body: own } = init;
    const body = own === null || typeof own === "string" ? line + (own ?? "") : joined(line, own);
    return fetch(endpoint + TUNNEL_PATH, { ...init, method: "POST", body });
  };
}

/** The line is ASCII. */
function joined(line: string, bytes: Uint8Array): Uint8Array<ArrayBuffer> {
  const body = new Uint8Array(line.length + bytes.length);
  new TextEncoder().encodeInto(line, body);
  body.set(bytes, line.length);
  return body;
}
