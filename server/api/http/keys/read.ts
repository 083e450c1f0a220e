/**
 * Parses and executes reads. A read is synchronous if the gateway grants it at once (stale reads
 * and leases), and needs a single promise otherwise.
 */

import type { KvReader, RevisionReader } from "../../../kv/index.ts";
import type { ReadRequest } from "../../../replica/outcome.ts";
import type { Gateway } from "../../gateway.ts";
import { booleanParameter, integerParameter, parseQuery, type Query } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import type { Answer, Answering, Used } from "../response/answer.ts";
import { compactedResponse, readRefusedResponse } from "../response/error-response.ts";
import { badRequest, Parts, RequestRefusal } from "../response/refusal.ts";
import { readTiming, withTiming } from "../response/server-timing.ts";

/** The parameters of all reads. */
export const READ_PARAMETERS = ["consistency", "minRevision", "forward", "explain"] as const;
/** The parameters of reads that can also show the past. */
export const PAST_READ_PARAMETERS = [...READ_PARAMETERS, "revision"] as const;

/** Shared by all reads without special parameters. */
export const DEFAULT_READ: ReadRequest = {
  consistency: "linearizable",
  minRevision: 0,
  forward: true,
};

const REVISIONS = { absent: 0, min: 0, max: Number.MAX_SAFE_INTEGER } as const;

export function parseRead(query: Query): ReadRequest | RequestRefusal {
  if (query.size === 0) return DEFAULT_READ;
  const parts = new Parts();
  const isExplained = parts.take(booleanParameter(query, "explain", false), false);
  return parts.finish({
    ...(isExplained ? EXPLAINED : undefined),
    consistency: parts.take(parseConsistency(query), "linearizable"),
    minRevision: parts.take(integerParameter(query, "minRevision", REVISIONS), 0),
    forward: parts.take(booleanParameter(query, "forward", true), true),
  });
}

const EXPLAINED = { explain: true } as const;
const PLAIN_PARAMETERS: ReadonlySet<string> = new Set(READ_PARAMETERS);

/** For a read without parameters of its own. */
export function parsePlainRead({ target }: RequestView): ReadRequest | RequestRefusal {
  const query = parseQuery(target, PLAIN_PARAMETERS);
  return query instanceof RequestRefusal ? query : parseRead(query);
}

/** Returns the revision to read; 0 for the current one. */
export function parseRevision(query: Query): number | RequestRefusal {
  return integerParameter(query, "revision", REVISIONS);
}

function parseConsistency(query: Query): ReadRequest["consistency"] | RequestRefusal {
  const consistency = query.get("consistency") ?? "linearizable";
  return consistency === "linearizable" || consistency === "stale"
    ? consistency
    : badRequest("The parameter consistency must be linearizable or stale.");
}

/** `answer` is called when the read is granted, and must use the reader only during this call. */
export function runRead(
  gateway: Gateway,
  request: ReadRequest,
  answer: (reader: KvReader, used: Used) => Answering,
): Answering {
  let response: Answering | undefined;
  let resolve: ((response: Answering) => void) | undefined;
  gateway.read(request, (outcome) => {
    response =
      outcome.kind === "granted"
        ? answer(gateway.reader, outcome.used)
        : readRefusedResponse(outcome);
    if (outcome.kind === "granted" && outcome.waitedMs !== undefined) {
      response = withTiming(response, readTiming(outcome.waitedMs));
    }
    if (resolve !== undefined) resolve(response);
  });
  if (response !== undefined) return response;
  return new Promise((settle) => {
    resolve = settle;
  });
}

/**
 * Like `runRead`, for the records at `revision`; 0 for the current ones. The past never changes, so
 * any node that has applied the revision can answer, even without a leader.
 */
export function runReadAt(
  gateway: Gateway,
  request: ReadRequest,
  revision: number,
  answer: (reader: RevisionReader, used: Used) => Answering,
  compacted: (oldest: number) => Answer = compactedResponse,
): Answering {
  if (revision === 0) return runRead(gateway, request, answer);
  return runRead(gateway, readOfPast(request, revision), (present, used) => {
    const past = present.at(revision);
    if (past === "compacted") return compacted(present.compactedRevision);
    if (past === "ahead") return readRefusedResponse(BEYOND);
    return answer(past, used);
  });
}

export function readOfPast(request: ReadRequest, revision: number): ReadRequest {
  const consistency = request.consistency === "stale" ? "stale" : "past";
  return { ...request, consistency, minRevision: Math.max(revision, request.minRevision) };
}

const BEYOND = { kind: "refused", reason: "beyond", leader: undefined } as const;
