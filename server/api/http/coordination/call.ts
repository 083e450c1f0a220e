/**
 * Common parts of the calls for leases and locks: small JSON bodies, and one command for each call.
 */

import * as z from "zod";
import { A_DURATION, durationMs } from "../../../../clients/contract.ts";
import {
  type Coordination,
  encodeCoordination,
  encodeLease,
  type KvResult,
  type LeaseRequest,
  QUIET_LEASES_LEVEL,
} from "../../../kv/index.ts";
import { parseJson } from "../../../platform/json.ts";
import type { Gateway } from "../../gateway.ts";
import { type Respond, withoutMark } from "../request/body.ts";
import { booleanParameter, parseQuery, type Query } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import type { Answer } from "../response/answer.ts";
import {
  commandRefusedResponse,
  errorResponse,
  refuse,
  writeFailedResponse,
} from "../response/error-response.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";

const BODY_BYTES_MAX = 8 * 1_024;

/** Reads the whole body, then calls `run` with its fields, as `schema` defines them. */
export function withFields<Fields>(
  request: RequestView,
  schema: z.ZodType<Fields>,
  run: (fields: Fields, respond: Respond) => void,
): Promise<Answer> {
  return new Promise((resolve) => {
    const refusal = refuseHeaders(request);
    request.body(BODY_BYTES_MAX, (body) => {
      const fields = refusal ?? (body instanceof RequestRefusal ? body : parseFields(body, schema));
      if (fields instanceof RequestRefusal) resolve(refuse(request, fields));
      else run(fields, resolve);
    });
  });
}

const HEADERS_OF_WRITES = [
  ...["session", "idempotency-key", "if-lock"],
  ...["if-match", "if-none-match", "if-unmodified-since"],
];

/** These calls can be repeated safely without a session or an Idempotency-Key. */
function refuseHeaders(request: RequestView): RequestRefusal | undefined {
  for (const name of HEADERS_OF_WRITES) {
    if (request.header(name) !== undefined)
      return badRequest(`This call does not support the header ${name}.`);
  }
  return undefined;
}

function parseFields<Fields>(body: Buffer, schema: z.ZodType<Fields>): Fields | RequestRefusal {
  const value = body.length === 0 ? {} : parseJson(withoutMark(body).toString());
  const times = timesIn(value, schema);
  if (times instanceof RequestRefusal) return times;
  const parsed = schema.safeParse(times);
  if (parsed.success) return parsed.data;
  const { issues } = parsed.error;
  const unknown = issues.find(({ code }) => code === "unrecognized_keys");
  if (unknown?.code === "unrecognized_keys") {
    return badRequest(`The body has an unknown field, ${unknown.keys[0]}.${fieldsOf(schema)}`);
  }
  const [issue] = issues;
  const field = issue?.path.join(".");
  return field
    ? badRequest(`The field ${field} ${issue?.message}${inUnits(field)}.`)
    : new RequestRefusal("BAD_JSON", "The body must be a JSON object.");
}

function fieldsOf(schema: z.ZodType): string {
  const names = schema instanceof z.ZodObject ? Object.keys(schema.shape) : [];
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

const FORWARD: ReadonlySet<string> = new Set(["forward"]);

export function parseForward(
  request: RequestView,
  others: readonly string[] = [],
): { readonly forward: boolean; readonly query: Query } | RequestRefusal {
  const allowed = others.length === 0 ? FORWARD : new Set([...FORWARD, ...others]);
  const query = parseQuery(request.target, allowed);
  if (query instanceof RequestRefusal) return query;
  const forward = booleanParameter(query, "forward", true);
  return forward instanceof RequestRefusal ? forward : { forward, query };
}

type Told = (result: Exclude<KvResult, { readonly kind: "refused" }>) => void;

/** `answer` gets the result of the command. Failures are answered here. */
export function coordinate(
  gateway: Gateway,
  command: Coordination,
  forward: boolean,
  respond: Respond,
  answer: Told,
): void {
  submit(gateway, encodeCoordination(command), forward, respond, answer);
}

/** Requests for leases use no revisions once all nodes support that. */
export function requestLease(
  gateway: Gateway,
  request: LeaseRequest,
  forward: boolean,
  respond: Respond,
  answer: Told,
): void {
  const isSupported = gateway.reader.featureLevel >= QUIET_LEASES_LEVEL;
  const command = isSupported ? encodeLease(request) : encodeCoordination(countedOf(request));
  submit(gateway, command, forward, respond, answer);
}

function countedOf(request: LeaseRequest): Coordination {
  // Below that feature level, the log chooses the ids.
  if (request.kind === "grant") return { kind: "lease-grant", ttlMs: request.ttlMs };
  const kind = request.kind === "renew" ? "lease-renew" : "lease-revoke";
  return { kind, lease: Number(request.lease) };
}

function submit(
  gateway: Gateway,
  command: Uint8Array,
  forward: boolean,
  respond: Respond,
  answer: Told,
): void {
  gateway.submit(command, forward, (outcome) => {
    if (outcome.kind !== "applied") respond(writeFailedResponse(outcome));
    else if (outcome.result.kind !== "refused") answer(outcome.result);
    else if (outcome.result.reason !== "lock-lost") respond(commandRefusedResponse(outcome.result));
    else respond(errorResponse("LOCK_LOST", "The lock is not held under this token."));
  });
}

export function leftMs({ clocks }: Gateway, expiresAt: number): number {
  return Math.max(0, expiresAt - clocks.clusterTime);
}
