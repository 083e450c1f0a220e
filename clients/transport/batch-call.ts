/** Which calls may travel in a batch, and how one is written there. */
import { toBase64 } from "../encoding/bytes.ts";
import type { HttpRequest } from "./http-try.ts";
import type { Request } from "./requester.ts";

/** A batch has room for at least three such calls. */
const CALL_LENGTH_MAX = 8 * 1024;
/** The routes that a node allows in a batch, without the claims of jobs. */
const OF_DATA = /^\/v1\/(?:kv(?:\/|\?key=)|txn\b|rate-limit\b|indexes\/[^/?]+\/query\b)/u;
const OF_HOLDERS =
  /^\/v1\/(?:locks\/|leases\b|queues\/[^/?]+(?:\/ack|\/renew)?(?:\?|$)|jobs\/[^/?]+\/release\b)/u;

export type Candidate = Pick<Request, "path" | "body" | "expects" | "waitMs" | "needsAnswer"> & {
  readonly method?: Request["method"];
  readonly isList?: boolean;
};

/** Waits, lists and large values travel alone. */
export function isShort(call: Candidate): boolean {
  const { method = "GET", path, body, waitMs = 0 } = call;
  if (waitMs > 0 || call.isList === true || call.needsAnswer === true) return false;
  if (path.length + (body?.length ?? 0) > CALL_LENGTH_MAX) return false;
  if (path.includes("history=")) return false;
  return OF_DATA.test(path) || (method !== "GET" && OF_HOLDERS.test(path));
}

export function callJson(path: string, { method, headers, body }: HttpRequest): string {
  if (body === null && method === "GET") return `{"method":"GET","path":${JSON.stringify(path)}}`;
  if (body === null) return JSON.stringify({ method, path, headers });
  if (typeof body === "string") return JSON.stringify({ method, path, headers, body });
  return JSON.stringify({ method, path, headers, body: toBase64(body), encoding: "base64" });
}
