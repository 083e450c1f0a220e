/** The headers of gRPC's answers. They are the same for almost all calls, so each is built once. */
import { header, textOf } from "../http2/header-encoder.ts";
import { OK, type Status } from "../status.ts";

/** The numbers of these names and values in the table of HTTP/2. */
const STATUS_200 = 0x88;
const CONTENT_TYPE = 31;
/** A header that stays out of the table, with a name from it. */
const KNOWN_NAME_MAX = 15;

/** The first headers of an answer with messages. */
export const HEAD = Buffer.concat([
  Buffer.from([STATUS_200, KNOWN_NAME_MAX, CONTENT_TYPE - KNOWN_NAME_MAX]),
  textOf("application/grpc"),
]);
const DONE = trailersOf(OK);
/** A saturated node gives the same refusal to most calls. */
let last = { status: OK, headers: Buffer.concat([HEAD, DONE]) };

/** The headers after the last message. */
export function trailers(status: Status): Buffer {
  return status === OK ? DONE : trailersOf(status);
}

/** The only headers of an answer without messages. */
export function loneHeaders(status: Status): Buffer {
  if (status !== last.status) last = { status, headers: Buffer.concat([HEAD, trailersOf(status)]) };
  return last.headers;
}

function trailersOf({ code, text, advice }: Status): Buffer {
  const headers = [header("grpc-status", String(code))];
  if (text !== "") headers.push(header("grpc-message", escaped(text)));
  if (advice !== undefined) headers.push(header("raft-kv-advice", advice));
  return Buffer.concat(headers);
}

/** All but printable ASCII is written as in a URL. */
function escaped(text: string): string {
  return [...Buffer.from(text)]
    .map((byte) =>
      byte >= 0x20 && byte < 0x7f && byte !== 0x25
        ? String.fromCharCode(byte)
        : `%${byte.toString(16).toUpperCase().padStart(2, "0")}`,
    )
    .join("");
}
