/**
 * Checks every request before it is routed: sizes, Host, origin, encoding of the body. This happens
 * before any byte of the body is read.
 */

import type { IncomingMessage } from "node:http";
import { LIMITS } from "../../../../clients/contract.ts";
import { PATHS } from "../app.ts";
import { bodyBytesMaxOf } from "../request/body.ts";
import { pathMeant } from "../response/other-paths.ts";
import {
  badRequest,
  headersTooLarge,
  RequestRefusal,
  tooLarge,
  urlTooLong,
} from "../response/refusal.ts";
import type { SiteCheck } from "./site-check.ts";

/** The fields of a request that are checked, whichever way it is read. */
export type GatedRequest = Pick<IncomingMessage, "method" | "url" | "headers" | "httpVersionMinor">;

export class RequestGate {
  readonly #sites: SiteCheck;
  readonly #bodyBytesMax: () => number;
  readonly #advice: ((most: number) => string) | undefined;

  /** `advice` says how to raise the limit on a value. */
  constructor(sites: SiteCheck, bodyBytesMax: () => number, advice?: (most: number) => string) {
    this.#advice = advice;
    this.#sites = sites;
    this.#bodyBytesMax = bodyBytesMax;
  }

  /** Refuses what cannot become a Fetch Request. May change `incoming.url`. */
  checkHead(incoming: IncomingMessage): RequestRefusal | undefined {
    return checkSizes(incoming) ?? normalizeTarget(incoming);
  }

  /** Returns the reason for a refusal, or undefined. The target must be a path. */
  checkFields(request: GatedRequest): RequestRefusal | undefined {
    return this.#checkHost(request) ?? this.#checkBody(request) ?? this.#checkOrigin(request);
  }

  #checkHost(incoming: GatedRequest): RequestRefusal | undefined {
    const { host } = incoming.headers;
    if (host === undefined) {
      // Browsers do not support HTTP/1.0, so this cannot be DNS rebinding.
      return incoming.httpVersionMinor === 0
        ? undefined
        : badRequest("The Host header is missing.");
    }
    return this.#sites.checkHost(host);
  }

  #checkBody(incoming: GatedRequest): RequestRefusal | undefined {
    const { headers } = incoming;
    const length = headers["content-length"];
    const coding = headers["transfer-encoding"];
    if (length !== undefined) {
      const most = this.#bodyBytesMax();
      const bytesMax = Number(length) > most ? bytesMaxAt(incoming.url ?? "", most) : most;
      if (Number(length) > bytesMax) return tooLarge(bytesMax, this.#advice?.(most));
    } else if (coding !== undefined) {
      if (/,\s*chunked$/i.test(coding)) return unsupportedCoding();
    } else if (incoming.method === "PUT" && pathMeant(incoming.url ?? "") === undefined) {
      // `curl -X PUT` without data must not replace the value with an empty one.
      const message = "A PUT needs a body; for an empty value send Content-Length: 0.";
      return new RequestRefusal("LENGTH_REQUIRED", message);
    }
    if (headers.expect !== undefined && !/^100-continue$/i.test(headers.expect)) {
      return badRequest("The only supported expectation is Expect: 100-continue.");
    }
    const encoding = headers["content-encoding"];
    if (encoding !== undefined && encoding.toLowerCase() !== "identity") {
      return new RequestRefusal(
        "UNSUPPORTED_ENCODING",
        "Bodies must not be compressed; omit Content-Encoding.",
      );
    }
    return undefined;
  }

  /**
   * Reads are allowed: without a permitting header, a browser does not pass the answer to the page.
   */
  #checkOrigin(incoming: GatedRequest): RequestRefusal | undefined {
    const { origin, host } = incoming.headers;
    if (origin === undefined) return undefined;
    if (incoming.method === "GET" || incoming.method === "HEAD") return undefined;
    // A preflight always concerns another site.
    return this.#sites.checkOrigin(origin, isPreflight(incoming) ? undefined : host);
  }
}

/** The bodies of some paths may exceed a value. */
function bytesMaxAt(target: string, valueBytesMax: number): number {
  const format = PATHS.routesOf(target).find(({ body }) => body?.mayExceedValue)?.body;
  return Math.max(valueBytesMax, bodyBytesMaxOf(format ?? {}, valueBytesMax));
}

/**
 * The parser removes the chunks and would pass on the compressed body below them. It already
 * refuses encodings that do not end in chunks.
 */
function unsupportedCoding(): RequestRefusal {
  const message = "The only supported Transfer-Encoding is chunked.";
  return new RequestRefusal("UNSUPPORTED_TRANSFER_CODING", message);
}

function checkSizes(incoming: IncomingMessage): RequestRefusal | undefined {
  const { rawHeaders } = incoming;
  let headerBytes = 0;
  let hosts = 0;
  for (let index = 0; index < rawHeaders.length; index += 2) {
    const name = rawHeaders[index] ?? "";
    const value = rawHeaders[index + 1] ?? "";
    headerBytes += name.length + value.length + 4;
    if (name.length === 4 && name.toLowerCase() === "host") hosts++;
  }
  if (rawHeaders.length > 2 * LIMITS.headersMax || headerBytes > LIMITS.headerBytesMax) {
    return headersTooLarge();
  }
  if (hosts > 1) return badRequest("The Host header is given twice.");
  if ((incoming.url ?? "").length > LIMITS.urlBytesMax) {
    return urlTooLong();
  }
  return undefined;
}

/**
 * Changes the target so that it begins with `/` and has no backslash: the adapter refuses both,
 * although a proxy may send the absolute form and a key may contain any byte. `%5C` decodes to the
 * same key.
 */
function normalizeTarget(incoming: IncomingMessage): RequestRefusal | undefined {
  let target = incoming.url ?? "";
  if (!target.startsWith("/")) {
    const absolute = /^https?:\/\/([^/?#]+)(.*)$/is.exec(target);
    if (absolute === null) return badRequest("The request target is not a path.");
    // RFC 9112 (3.2.2): the host of an absolute target replaces the Host header.
    incoming.headers.host = absolute[1];
    const path = absolute[2] ?? "";
    target = path.startsWith("/") ? path : `/${path}`;
    incoming.url = target;
  }
  if (target.includes("\\")) incoming.url = target.replaceAll("\\", "%5C");
  return undefined;
}

/** Whether a browser asks what a page of another origin may send. */
export function isPreflight({ method, headers }: GatedRequest): boolean {
  return method === "OPTIONS" && headers["access-control-request-method"] !== undefined;
}
