/**
 * Applies the HTTP port's checks of Host and Origin to the calls of web pages. Every call is a
 * POST, and a browser sends `Origin` with each POST. A call without one comes from a program, which
 * may know this node by any name, as it may an etcd.
 */
import type { SiteCheck } from "../http/index.ts";
import { CODES, Status } from "./status.ts";

export function checkBrowser(
  sites: SiteCheck,
  origin: string | undefined,
  host = "",
): Status | undefined {
  if (origin === undefined) return undefined;
  return denied(sites.checkHost(host) ?? sites.checkOrigin(origin, host));
}

/** For a GET, which has no `Origin` if the page's own name leads to this node. */
export function checkHost(sites: SiteCheck, host: string | undefined): Status | undefined {
  return host === undefined ? undefined : denied(sites.checkHost(host));
}

function denied(refusal: { readonly message: string } | undefined): Status | undefined {
  return refusal && new Status(CODES.permissionDenied, refusal.message);
}
