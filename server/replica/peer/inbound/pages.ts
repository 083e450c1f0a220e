/**
 * Distinguishes the requests of web pages from those of members. A page can reach this port from
 * the machine of its visitor. It can even have this node as its own origin, if its host name
 * resolves to an address of this node (DNS rebinding). But the browser sets some headers itself,
 * which identify the page:
 *
 * - `Origin` and `Sec-Fetch-*` are sent for pages only.
 * - `Host` is the page's own name. Members call a node by an address that the node knows.
 * - No page can send a header that begins with `Sec-` (Fetch standard, forbidden request-headers).
 *   Members send one, so that they may call this node by any name, for example through a proxy.
 */
import type { IncomingMessage } from "node:http";
import { isLoopback, parseHostPort } from "../../../platform/address.ts";
import type { Headers } from "../wire.ts";

const MEMBER_HEADER = "sec-raft-kv";

/** Sent with each request to another member. */
export const NOT_FROM_A_PAGE: Headers = { [MEMBER_HEADER]: "member" };

/** `addresses` are the addresses of this node in the configurations. */
export function mayBeFromPage(incoming: IncomingMessage, addresses: readonly string[]): boolean {
  const { headers } = incoming;
  if (Object.keys(headers).some((name) => name === "origin" || name.startsWith("sec-fetch-"))) {
    return true;
  }
  const host = headers.host?.toLowerCase() ?? "";
  const isCalledRightly = addresses.some((address) => address.toLowerCase() === host);
  return !isCalledRightly && !isOwnAddress(host, incoming) && headers[MEMBER_HEADER] === undefined;
}

/** Whether `host` is the address at which the request arrived. */
function isOwnAddress(host: string, { socket }: IncomingMessage): boolean {
  const { localAddress = "", localPort } = socket;
  const called = parseHostPort(host);
  if (called === undefined || called.port !== localPort) return false;
  if (isLoopback(called.host)) return isLoopback(localAddress);
  return called.host === localAddress.replace(/^::ffff:/u, "");
}
