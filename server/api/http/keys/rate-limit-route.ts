/**
 * POST /v1/rate-limit. The key is in the body, so that all calls have the same target, and a key
 * may contain anything.
 */
import * as z from "zod";
import { LIMITS } from "../../../../clients/contract.ts";
import {
  type ByteString,
  encodeOperation,
  JsonReader,
  lengthOf,
  type RateLimitOperation,
  textOf,
} from "../../../kv/index.ts";
import { featuresAt } from "../../../platform/features.ts";
import { completingRate, rateLimitAtLevel13 } from "../level-13.ts";
import * as schemas from "../openapi/answers.ts";
import { GUARDED, json } from "../openapi/call.ts";
import { oneKey } from "../openapi/transaction-body.ts";
import { jsonText } from "../request/body.ts";
import { writeQuery } from "../request/parameters.ts";
import { refuse } from "../response/error-response.ts";
import { badKey, RequestRefusal } from "../response/refusal.ts";
import { Resource } from "../routing/resource.ts";
import { Fields } from "../transactions/fields.ts";
import { guardsOf, unconditionalHeaders } from "./conditions.ts";
import { runWrite } from "./write.ts";

/** Of the key that stores the window's length. Clients of release 2.0.0 use the same suffix. */
const LABEL_SUFFIX = "\0window";
const KEY_BYTES_MAX = LIMITS.keyBytesMax - LABEL_SUFFIX.length;
/** JSON may take six bytes for each byte of a key. */
const BODY_BYTES_MAX = 6 * LIMITS.keyBytesMax + 1_024;

const RULE = {
  ...oneKey,
  key: oneKey.key.max(KEY_BYTES_MAX),
  limit: z.int().min(0).describe("How many calls one window allows."),
  cost: z.int().min(0).optional().describe("As how many calls this one counts; 1 by default."),
};

/** For the API document. `parseCall` checks the body, since it is faster. */
const documented = z.union([
  z.strictObject({ ...RULE, windowMs: z.int().min(1).max(LIMITS.ttlMsMax) }),
  z.strictObject({
    ...RULE,
    window: z.string().describe("The time from the key's first call to its reset: `1m`."),
  }),
]);

export const rateLimitRoutes = new Resource("Keys");

rateLimitRoutes.addAccelerated(
  {
    method: "POST",
    path: "/v1/rate-limit",
    id: "rateLimit",
    summary: "Count a call in a fixed window, if the limit allows it",
    right: "command",
    inBatch: true,
    query: writeQuery,
    header: unconditionalHeaders("a rate limit has no condition"),
    body: { schema: documented, bytesMax: BODY_BYTES_MAX, parse: jsonText(documented).parse },
    answers: [json(schemas.rateVerdict, "The call is counted, or is not allowed.")],
    errors: ["BAD_KEY", "BAD_JSON", "OTHER_WINDOW", "WRONG_TYPE", "NOT_INDEXABLE", ...GUARDED],
  },
  (call) => {
    const { request, gateway } = call;
    const operation = parseCall(call.body, call.query.db);
    if (operation instanceof RequestRefusal) return refuse(request, operation);
    if (request.record !== undefined) request.record.named = [{ key: operation.key }];
    const guards = guardsOf(call);
    const complete = completingRate(gateway, operation);
    const run = (command: Uint8Array) => runWrite(call, command, { key: "", complete });
    // `GET /v1/requests/{key}` cannot show a level-13 result, so Idempotency-Key needs level 14.
    return featuresAt(gateway.reader.featureLevel).hasRateLimits || guards.requestKey !== undefined
      ? run(encodeOperation(operation, guards))
      : rateLimitAtLevel13(call, operation, guards, run);
  },
);

function parseCall(
  body: Buffer,
  database: number,
): RateLimitOperation<ByteString> | RequestRefusal {
  const fields = new Fields(new JsonReader(body), 0, database);
  fields.read();
  const range = fields.key();
  if (lengthOf(range) > KEY_BYTES_MAX)
    fields.refuse(badKey(`the key of a rate limit has at most ${KEY_BYTES_MAX} bytes`));
  const limit = fields.whole("limit", 0);
  const cost = fields.has("cost") ? fields.whole("cost", 0) : 1;
  const windowMs =
    fields.oneOf(["window", "windowMs"]) === "windowMs"
      ? fields.whole("windowMs", 1, LIMITS.ttlMsMax)
      : fields.time("window", 1, LIMITS.ttlMsMax);
  fields.finish();
  const { refusal } = fields;
  if (refusal !== undefined)
    return new RequestRefusal(refusal.code, `In the body: ${refusal.message}`);
  const key = textOf(range);
  return { kind: "rate-limit", key, labelKey: key + LABEL_SUFFIX, limit, cost, windowMs };
}
