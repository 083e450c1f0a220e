/** Reads the body of a request, and checks one that must be JSON. A refusal is answered here. */
import { JsonCheck } from "../../../kv/index.ts";
import type { SlicedWork } from "../../../platform/sliced-work.ts";
import type { Answer, Answering } from "../response/answer.ts";
import { refuse } from "../response/error-response.ts";
import { RequestRefusal } from "../response/refusal.ts";
import type { RequestView } from "./request-view.ts";

/** How much JSON text is checked in one step, which takes a few hundred microseconds. */
const JSON_PORTION_BYTES = 32 * 1024;

/** Some editors on Windows write it before the text. It is not part of JSON. */
const BYTE_ORDER_MARK = Buffer.from("\uFEFF");

export function withoutMark(body: Buffer): Buffer {
  const { length } = BYTE_ORDER_MARK;
  return BYTE_ORDER_MARK.equals(body.subarray(0, length)) ? body.subarray(length) : body;
}

export type Respond = (answer: Answering) => void;

/** Reads the whole body before `run` is called, so that an incomplete request has no effect. */
export function withBody(
  request: RequestView,
  bytesMax: number,
  run: (body: Buffer, respond: Respond) => void,
): Promise<Answer> {
  return new Promise((respond) => {
    request.body(bytesMax, (body) => {
      if (body instanceof RequestRefusal) respond(refuse(request, body));
      else run(body, respond);
    });
  });
}

/**
 * `run` gets the body without a byte order mark. Checks a short text at once, and a longer one over
 * several passes of the event loop.
 */
export function checkJson(
  work: SlicedWork,
  request: RequestView,
  body: Buffer,
  respond: Respond,
  run: (json: Buffer) => void,
): void {
  const json = withoutMark(body);
  const check = new JsonCheck(json);
  const step = (): boolean => {
    const verdict = check.advance(JSON_PORTION_BYTES);
    if (verdict === "more") return false;
    if (verdict === "valid") run(json);
    else respond(refuse(request, badJson(verdict.message)));
    return true;
  };
  if (!step()) work.add(step);
}

function badJson(reason: string): RequestRefusal {
  return new RequestRefusal("BAD_JSON", `The body was sent as JSON and is invalid: ${reason}.`);
}
