/** The formats of bodies whose exact bytes matter. json-fields.ts has that of all others. */

import type * as z from "zod";
import { LIMITS } from "../../../../clients/contract.ts";
import { classifyValue, JsonCheck, type ValueType } from "../../../kv/index.ts";
import { ENTRY_VALUE_BYTES_MAX } from "../../../platform/limits.ts";
import type { SlicedWork } from "../../../platform/sliced-work.ts";
import { valueAdvice } from "../../access/value-limit.ts";
import type { Deps } from "../deps.ts";
import { RequestRefusal } from "../response/refusal.ts";
import { type Awaitable, andThen } from "../routing/awaitable.ts";
import type { RequestView } from "./request-view.ts";

export interface BodyFormat<Body> {
  /** For the API document. "bytes" is a raw value of any type. */
  readonly schema?: z.ZodType | "bytes" | undefined;
  /** By default, the limit is that of a value. */
  readonly bytesMax?: number | undefined;
  /**
   * The body contains values, so its limit grows with theirs. The port refuses other bodies that
   * are longer than a value before it reads them. `fixed`: the limit does not grow.
   */
  readonly mayExceedValue?: true | "fixed";
  parse(bytes: Buffer, deps: Deps, request: RequestView): Awaitable<Body | RequestRefusal>;
}

/** Base64 makes a value a third longer, and the rest is for the text around it. */
const ENCODED_PER_BYTE = 1.5;

export function bodyBytesMaxOf(
  { bytesMax, mayExceedValue }: Omit<BodyFormat<unknown>, "parse">,
  valueBytesMax: number,
): number {
  if (bytesMax === undefined) return valueBytesMax;
  const isLarge = mayExceedValue === true && valueBytesMax > ENTRY_VALUE_BYTES_MAX;
  return isLarge ? Math.max(bytesMax, Math.ceil(ENCODED_PER_BYTE * valueBytesMax)) : bytesMax;
}

/** Adds to a refusal for size how to raise the limit on a value. */
export function withAdvice(refusal: RequestRefusal, deps: Deps): RequestRefusal {
  if (refusal.code !== "BODY_TOO_LARGE") return refusal;
  const advice = valueAdvice(deps.valueBytesMax(), deps.gateway.reader);
  return new RequestRefusal(refusal.code, `${refusal.message} ${advice}.`);
}

export function readBody<Body>(
  format: BodyFormat<Body>,
  deps: Deps,
  request: RequestView,
): Awaitable<Body | RequestRefusal> {
  return andThen(request.body(bodyBytesMaxOf(format, deps.valueBytesMax())), (bytes) => {
    if (!(bytes instanceof RequestRefusal)) return format.parse(bytes, deps, request);
    const hasValues = format.bytesMax === undefined || format.mayExceedValue === true;
    return hasValues ? withAdvice(bytes, deps) : bytes;
  });
}

export interface SentValue {
  readonly value: Buffer;
  readonly type: ValueType;
}

export const VALUE: BodyFormat<SentValue> = {
  schema: "bytes",
  parse(bytes, { work }, request) {
    const type = classifyValue(request.header("content-type"), bytes);
    if (type !== "json") return { value: bytes, type };
    return andThen(inSlices(work, checkJson(bytes)), (value) =>
      value instanceof RequestRefusal ? value : { value, type },
    );
  },
};

/** Valid JSON of up to the size of a transaction, for a handler with its own parser. */
export function jsonText(schema: z.ZodType): BodyFormat<Buffer> {
  return {
    schema,
    bytesMax: LIMITS.transactionBytesMax,
    mayExceedValue: true,
    parse: (bytes, { work }) => inSlices(work, checkJson(bytes)),
  };
}

/** How much JSON text is checked in one step, which takes a few hundred microseconds. */
const JSON_PORTION_BYTES = 32 * 1024;
/** About the time that a leader needs to log and send such a portion. */
const WRITE_MS_PER_SLICE = 0.1;
/** Some editors on Windows write it before the text. It is not part of JSON. */
const BYTE_ORDER_MARK = Buffer.from("\uFEFF");

export function withoutMark(body: Buffer): Buffer {
  const { length } = BYTE_ORDER_MARK;
  return BYTE_ORDER_MARK.equals(body.subarray(0, length)) ? body.subarray(length) : body;
}

/** Returns the body without a byte order mark. */
function* checkJson(body: Buffer): Generator<undefined, Buffer | RequestRefusal> {
  const json = withoutMark(body);
  const check = new JsonCheck(json);
  // The first slice is outside the budget, and many long bodies may arrive in one pass.
  if (json.length > JSON_PORTION_BYTES) yield;
  for (;;) {
    const verdict = check.advance(JSON_PORTION_BYTES);
    if (verdict !== "more") return verdict === "valid" ? json : badJson(verdict.message);
    yield;
  }
}

/** Runs the first slice at once, which is sufficient for most bodies. */
export function inSlices<Result>(
  work: SlicedWork,
  slices: Generator<undefined, Result>,
): Awaitable<Result> {
  const first = slices.next();
  if (first.done === true) return first.value;
  return new Promise((resolve) => {
    let count = 1;
    work.add(() => {
      const slice = slices.next();
      count += 1;
      if (slice.done !== true) return false;
      // Bodies that take turns end together, and one turn would write them all.
      work.charge(count * WRITE_MS_PER_SLICE);
      resolve(slice.value);
      return true;
    });
  });
}

function badJson(reason: string): RequestRefusal {
  return new RequestRefusal("BAD_JSON", `The body was sent as JSON and is invalid: ${reason}.`);
}
