/** The body of a batch, and each of its calls as a request. */
import { isUtf8 } from "node:buffer";
import * as z from "zod";
import { LIMITS } from "../../../../clients/contract.ts";
import type { BodyFormat } from "../request/body.ts";
import { parseFields, refuseHeaders } from "../request/json-fields.ts";
import type { RequestRecord } from "../request/request-record.ts";
import type { AnswerRoom, RequestView } from "../request/request-view.ts";
import { RequestRefusal, tooLarge } from "../response/refusal.ts";

const TEXT = "must be a string";
const headerValue = z
  .string(TEXT)
  .max(LIMITS.headerBytesMax, `can have at most ${LIMITS.headerBytesMax} characters`)
  .regex(/^[ -~]*$/u, "must be printable ASCII")
  .optional();

const headers = z
  .strictObject(
    {
      "content-type": headerValue,
      "idempotency-key": headerValue,
      "if-lock": headerValue,
      "if-match": headerValue,
      "if-none-match": headerValue,
      session: headerValue,
    },
    "must be an object",
  )
  .describe("In lower case. The token is that of the batch.");
const OWN_HEADERS: ReadonlySet<string> = new Set([...Object.keys(headers.shape), "accept"]);

const call = z
  .strictObject(
    {
      method: z.enum(["GET", "PUT", "POST", "DELETE"], "must be GET, PUT, POST or DELETE"),
      path: z
        .string(TEXT)
        .max(LIMITS.urlBytesMax, `can have at most ${LIMITS.urlBytesMax} characters`)
        .regex(/^\/v1\/[!-~]*$/u, "must begin with /v1/, and be percent-encoded as a URL is")
        .describe("With its query."),
      headers: headers.optional(),
      body: z.string(`${TEXT}, also if it contains JSON`).optional(),
      encoding: z.literal("base64", "must be base64").optional().describe("That of the body."),
    },
    "must be an object",
  )
  .check(({ value, issues }) => {
    const message = faultOfBody(value);
    if (message !== undefined)
      issues.push({ code: "custom", input: value, path: ["body"], message });
  });

export type Call = z.output<typeof call>;

const BASE64 = z.base64();
const LONE_SURROGATE = /\p{Surrogate}/u;

function faultOfBody(
  given: Partial<Record<"method" | "body" | "encoding", string | undefined>>,
): string | undefined {
  const { method, body, encoding } = given;
  if (body === undefined) return method === "PUT" ? 'is missing; an empty value is ""' : undefined;
  if (method === "GET" || method === "DELETE") return `has no meaning for ${method}`;
  if (encoding !== undefined) return BASE64.safeParse(body).success ? undefined : "must be base64";
  return LONE_SURROGATE.test(body) ? "has a lone surrogate, which has no UTF-8 form" : undefined;
}

const COUNT = `must be a list of 1 to ${LIMITS.batchCallsMax} calls`;
const batch = z.strictObject({
  calls: z.array(call, COUNT).min(1, COUNT).max(LIMITS.batchCallsMax, COUNT),
});

const NOT_UTF8 = new RequestRefusal("BAD_JSON", "The body must be UTF-8; send bytes as base64.");

export const BATCH: BodyFormat<z.output<typeof batch>> = {
  schema: batch,
  bytesMax: LIMITS.batchBytesMax,
  mayExceedValue: "fixed",
  parse: (bytes, _deps, request) =>
    refuseHeaders(request) ?? (isUtf8(bytes) ? parseFields(bytes, batch) : NOT_UTF8),
};

export class BatchedRequest implements RequestView {
  readonly method: string;
  readonly target: string;
  readonly awaitsContinue = false;
  readonly record: RequestRecord | undefined;
  readonly batch: AnswerRoom;
  readonly #call: Call;
  readonly #outer: RequestView;
  #count: ((bytes: number) => void) | undefined;

  constructor(own: Call, outer: RequestView, room: AnswerRoom) {
    this.method = own.method;
    this.target = own.path;
    this.record = outer.record?.ofCall(own.method, own.path);
    this.batch = room;
    this.#call = own;
    this.#outer = outer;
  }

  get remoteAddress(): string | undefined {
    return this.#outer.remoteAddress;
  }

  header(name: string): string | undefined {
    if (!OWN_HEADERS.has(name)) return this.#outer.header(name);
    const own: Readonly<Record<string, string | undefined>> | undefined = this.#call.headers;
    return own?.[name];
  }

  body(bytesMax: number): Buffer | RequestRefusal {
    const bytes = Buffer.from(this.#call.body ?? "", this.#call.encoding);
    return bytes.length > bytesMax ? tooLarge(bytesMax) : bytes;
  }

  whenCounted(run: (bytes: number) => void): void {
    this.#count = run;
  }

  /** Called with the size of the call's whole answer. */
  complete(answerBytes: number): void {
    this.#count?.(Buffer.byteLength(this.#call.body ?? "", this.#call.encoding) + answerBytes);
  }
}
