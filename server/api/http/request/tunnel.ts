/**
 * Query tunnelling: a request whose URL would be too long sends its method and target as the first
 * line of a body (docs/design/large.md). The application then answers the request within, so
 * that every route keeps its rights, audit and fingerprint.
 */
import { LIMITS, TUNNEL_PATH } from "../../../../clients/contract.ts";
import { ENTRY_VALUE_BYTES_MAX } from "../../../platform/limits.ts";
import { badRequest, RequestRefusal, tooLarge } from "../response/refusal.ts";
import { pathOf } from "../routing/path-pattern.ts";
import type { BodyFormat } from "./body.ts";
import type { RequestView } from "./request-view.ts";

const LINE_FEED = 0x0a;
const FIRST_LINE = /^(GET|PUT|POST|PATCH|DELETE) (\/v1\/[!-~]*)\r?$/u;
const LINE_BYTES_MAX = "DELETE \r".length + LIMITS.tunnelledUrlBytesMax;
const BAD_LINE = badRequest(
  "The body must begin with a line such as GET /v1/kv/KEY, percent-encoded as a URL is.",
);
const LONG_LINE = new RequestRefusal(
  "URL_TOO_LONG",
  `A URL in a body can have at most ${LIMITS.tunnelledUrlBytesMax} bytes.`,
);
const NO_BODY = new RequestRefusal(
  "LENGTH_REQUIRED",
  "A PUT needs a body; for an empty value end the first line with a line feed.",
);

export const TUNNELLED: BodyFormat<RequestView> = {
  schema: "bytes",
  bytesMax: LINE_BYTES_MAX + 1 + ENTRY_VALUE_BYTES_MAX,
  mayExceedValue: true,
  parse(bytes, _deps, outer) {
    const found = bytes.indexOf(LINE_FEED);
    const lineEnd = found === -1 ? bytes.length : found;
    if (lineEnd > LINE_BYTES_MAX) return LONG_LINE;
    const [, method, target] = FIRST_LINE.exec(bytes.toString("latin1", 0, lineEnd)) ?? [];
    if (method === undefined || target === undefined) return BAD_LINE;
    if (target.length > LIMITS.tunnelledUrlBytesMax) return LONG_LINE;
    if (pathOf(target) === TUNNEL_PATH) return badRequest("A tunnel cannot contain another.");
    if (method === "PUT" && found === -1) return NO_BODY;
    return innerRequest(outer, method, withQueryOf(outer, target), bytes.subarray(lineEnd + 1));
  },
};

/** The parameters of the tunnel belong to the request within. */
function withQueryOf({ target: outer }: RequestView, target: string): string {
  const query = outer.slice(pathOf(outer).length + 1);
  if (query === "") return target;
  return `${target}${target.includes("?") ? "&" : "?"}${query}`;
}

function innerRequest(
  outer: RequestView,
  method: string,
  target: string,
  body: Buffer,
): RequestView {
  const { whenGone, whenCounted, hangUp, openStream } = outer;
  return {
    method,
    target,
    isTunnelled: true,
    awaitsContinue: false,
    remoteAddress: outer.remoteAddress,
    needsToken: outer.needsToken,
    record: outer.record,
    header: (name) => outer.header(name),
    body: (bytesMax) => (body.length > bytesMax ? tooLarge(bytesMax) : body),
    ...(whenGone && { whenGone: whenGone.bind(outer) }),
    ...(whenCounted && { whenCounted: whenCounted.bind(outer) }),
    ...(hangUp && { hangUp: hangUp.bind(outer) }),
    ...(openStream && { openStream: openStream.bind(outer) }),
  };
}
