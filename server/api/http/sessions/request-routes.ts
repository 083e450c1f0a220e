/**
 * The outcome of a write with an Idempotency-Key, for clients that got no answer and do not want to
 * repeat the write.
 */
import { encodeSettle, type KvResult, keyFromUrl } from "../../../kv/index.ts";
import { parseForward } from "../coordination/call.ts";
import type { KvDeps } from "../keys/kv-routes.ts";
import { DEFAULT_READ, runRead } from "../keys/read.ts";
import { resultAnswer } from "../keys/write.ts";
import { withBody } from "../request/body.ts";
import type { RequestView } from "../request/request-view.ts";
import { REQUEST_PATH, restOfPath, SETTLE, subjectOf } from "../request/target.ts";
import {
  type Answer,
  type Answering,
  jsonAnswer,
  readHeaders,
  toResponse,
  writeHeaders,
} from "../response/answer.ts";
import { forbidden, refuse, writeFailedResponse } from "../response/error-response.ts";
import { RequestRefusal } from "../response/refusal.ts";
import { parseRequestName, requestKeyOf } from "./repeats.ts";

/** These requests have no body. */
const BODY_BYTES_MAX = 1_024;

export function getRequest(deps: KvDeps, request: RequestView): Answering {
  const asked = parse(request, restOfPath(request.target, REQUEST_PATH));
  if (asked instanceof RequestRefusal) return refuse(request, asked);
  const read = { ...DEFAULT_READ, forward: asked.forward };
  return runRead(deps.gateway, read, (reader, used) => {
    const fate = reader.fateOf(asked.name);
    return fateAnswer(deps, request, fate, readHeaders(reader.revision, used));
  });
}

/**
 * Makes the outcome final: after this answer, a late copy of a write that was not applied is
 * refused.
 */
export function settleRequest(deps: KvDeps, request: RequestView): Answering {
  const asked = parse(request, subjectOf(request.target, REQUEST_PATH, SETTLE));
  if (asked instanceof RequestRefusal) return refuse(request, asked);
  return withBody(request, BODY_BYTES_MAX, (_body, respond) => {
    const command = encodeSettle(requestKeyOf(asked.name, request, deps.repeats));
    deps.gateway.submit(command, asked.forward, (outcome) => {
      respond(
        outcome.kind === "applied"
          ? fateAnswer(deps, request, outcome.result, writeHeaders(deps.gateway.reader.revision))
          : writeFailedResponse(outcome),
      );
    });
  });
}

interface Asked {
  readonly name: string;
  readonly forward: boolean;
}

function parse(request: RequestView, path: string): Asked | RequestRefusal {
  const call = parseForward(request);
  if (call instanceof RequestRefusal) return call;
  const text = keyFromUrl(path);
  const name = parseRequestName(typeof text === "string" ? text : "");
  return name instanceof RequestRefusal ? name : { name, forward: call.forward };
}

/** `answer` contains the answer to the write, together with its status. */
async function fateAnswer(
  { answers, gateway: { guard } }: KvDeps,
  request: RequestView,
  fate: KvResult | undefined,
  headers: Record<string, string>,
): Promise<Answer> {
  if (fate === undefined) return jsonAnswer('{"outcome":"unknown"}', headers);
  if (fate.kind === "request-settled") {
    return jsonAnswer(`{"outcome":"not_applied","keptMs":${fate.leftMs}}`, headers);
  }
  if (fate.kind !== "keyed") return resultAnswer(fate, { request, answers, key: "" });
  const { answer, keys, leftMs } = fate;
  // A result without a key shows no record.
  for (const key of guard === undefined ? [] : keys.filter((each) => each !== "")) {
    const missing = guard?.missing({ right: "read", key });
    if (missing !== undefined) return forbidden(missing);
  }
  const shownKeys = { whenMet: keys, otherwise: keys };
  const told = resultAnswer(answer, { request, answers, key: keys[0] ?? "", shownKeys });
  const outcome = told.status < 300 ? "applied" : "not_applied";
  const body = (await toResponse(told).text()).trimEnd();
  return jsonAnswer(
    `{"outcome":"${outcome}","keptMs":${leftMs},"status":${told.status},"answer":${body}}`,
    headers,
  );
}
