/** Small JSON bodies, which a zod schema checks whatever their Content-Type is. */
import * as z from "zod";
import { A_DURATION, durationMs } from "../../../../clients/contract.ts";
import { parseJson } from "../../../platform/json.ts";
import { nothing } from "../coordination/bodies.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";
import { unwrapped } from "../routing/schemas.ts";
import { type BodyFormat, withoutMark } from "./body.ts";
import type { RequestView } from "./request-view.ts";

const BODY_BYTES_MAX = 8 * 1_024;

/** `allowed` are the headers of writes that the route declares. */
export function jsonFields<Fields>(
  schema: z.ZodType<Fields>,
  ...allowed: readonly string[]
): BodyFormat<Fields> {
  return {
    schema,
    bytesMax: BODY_BYTES_MAX,
    parse: (bytes, _deps, request) =>
      refuseHeaders(request, ...allowed) ?? parseFields(bytes, schema),
  };
}

/** An empty body, which the API document does not show. */
export const NO_FIELDS: BodyFormat<unknown> = { ...jsonFields(nothing), schema: undefined };

export const NO_BODY: RequestRefusal = badRequest(
  "This call takes no body. Give its parameters in the URL, and its conditions as headers.",
);

/** An empty body, for a read, or for a route that declares the headers of writes. */
export const NO_FIELDS_IN_WRITE: BodyFormat<undefined> = {
  ...NO_FIELDS,
  parse: (bytes) =>
    bytes.length > 0 && parseFields(bytes, nothing) instanceof RequestRefusal ? NO_BODY : undefined,
};

const HEADERS_OF_WRITES = [
  "session",
  "idempotency-key",
  "if-lock",
  "if-match",
  "if-none-match",
  "if-unmodified-since",
];

/** These calls can be repeated safely without a session or an Idempotency-Key. */
export function refuseHeaders(
  request: RequestView,
  ...allowed: readonly string[]
): RequestRefusal | undefined {
  for (const name of HEADERS_OF_WRITES) {
    if (!allowed.includes(name) && request.header(name) !== undefined)
      return badRequest(`This call does not support the header ${name}.`);
  }
  return undefined;
}

export function parseFields<Fields>(
  body: Buffer,
  schema: z.ZodType<Fields>,
): Fields | RequestRefusal {
  const value = body.length === 0 ? {} : parseJson(withoutMark(body).toString());
  const times = timesIn(value, schema);
  if (times instanceof RequestRefusal) return times;
  const parsed = schema.safeParse(times);
  if (parsed.success) return parsed.data;
  const { issues } = parsed.error;
  const unknown = issues.find(({ code }) => code === "unrecognized_keys");
  if (unknown?.code === "unrecognized_keys") {
    const holder = unknown.path.length === 0 ? "The body" : `The field ${unknown.path.join(".")}`;
    const known = fieldsOf(unknown.path.reduce<z.core.$ZodType | undefined>(partOf, schema));
    return badRequest(`${holder} has an unknown field, ${unknown.keys[0]}.${known}`);
  }
  const [issue] = issues;
  const field = issue?.path.join(".");
  return field
    ? badRequest(`The field ${field} ${issue?.message}${inUnits(field)}.`)
    : new RequestRefusal("BAD_JSON", "The body must be a JSON object.");
}

/** Returns the schema of a field or an item. */
function partOf(
  schema: z.core.$ZodType | undefined,
  name: PropertyKey,
): z.core.$ZodType | undefined {
  if (schema instanceof z.ZodArray) return schema.element;
  return schema instanceof z.ZodObject ? unwrapped(schema.shape[String(name)]) : undefined;
}

function fieldsOf(schema: z.core.$ZodType | undefined): string {
  if (!(schema instanceof z.ZodObject)) return "";
  const names = Object.keys(schema.shape);
  if (names.length === 0) return " This call has no fields.";
  return ` It may have ${names.map((name) => `${name}${inUnits(name)}`).join(", ")}.`;
}

/** People who know other stores take a number for seconds. */
function inUnits(field: string): string {
  const [, name] = /^(\w+)Ms$/u.exec(field) ?? [];
  return name === undefined ? "" : ` (milliseconds; or "${name}":"30s")`;
}

/** `"ttl":"30s"` stands for `"ttlMs":30000`, and so on for each field that ends in Ms. */
function timesIn(value: unknown, schema: z.ZodType): unknown {
  const isObject = typeof value === "object" && value !== null && !Array.isArray(value);
  if (!isObject || !(schema instanceof z.ZodObject)) return value;
  const fields: [string, unknown][] = [];
  for (const [name, field] of Object.entries(value)) {
    const inMs = `${name}Ms`;
    if (!Object.hasOwn(schema.shape, inMs)) {
      fields.push([name, field]);
      continue;
    }
    if (Object.hasOwn(value, inMs)) return badRequest(`Give either ${name} or ${inMs}.`);
    const ms = typeof field === "string" ? durationMs(field) : undefined;
    if (ms === undefined) {
      return badRequest(`The field ${name} is ${A_DURATION}; ${inMs} takes milliseconds.`);
    }
    fields.push([inMs, ms]);
  }
  return Object.fromEntries(fields);
}
