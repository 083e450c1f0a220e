/**
 * Checks a request against the declaration of its route: path, query, headers, right and body. The
 * whole body is read before a handler runs, so an incomplete request has no effect.
 *
 * Hono's validators do not fit: they decode paths and queries as UTF-8, whereas keys are bytes, and
 * they skip a body without a JSON content type, which is what `curl -d` sends.
 */
import * as z from "zod";
import type { Need } from "../../access/principal.ts";
import type { Gateway } from "../../gateway.ts";
import type { Deps } from "../deps.ts";
import { type BodyFormat, readBody } from "../request/body.ts";
import { NO_FIELDS, NO_FIELDS_IN_WRITE } from "../request/json-fields.ts";
import { parseQuery } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import type { PlainResponse } from "../response/answer.ts";
import { forbidden, refuse } from "../response/error-response.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";
import { type Awaitable, andThen } from "./awaitable.ts";
import { PathPattern, pathOf } from "./path-pattern.ts";
import type { Route, RouteCall } from "./route.ts";
import { outputOf, shapeOf, unwrapped } from "./schemas.ts";

const ANY = z.object({});

interface ParsedQuery {
  readonly text: string;
  /** The value of `?key=`, if it may replace the parameter of the path. */
  readonly key: string | undefined;
  readonly output: unknown;
}

export class Validator {
  readonly #route: Route;
  readonly #pattern: PathPattern;
  readonly #body: BodyFormat<unknown> | undefined;
  readonly #parameters: Map<string, "one" | "list">;
  readonly #headers: readonly { readonly name: string; readonly lowerCase: string }[];
  /** Most requests have the query of the previous one, and none of the declared headers. */
  #lastQuery: ParsedQuery | undefined;
  #withoutHeaders: unknown;

  constructor(route: Route) {
    this.#route = route;
    this.#pattern = new PathPattern(route.path);
    this.#body = route.body ?? (route.method === "GET" ? undefined : NO_FIELDS);
    this.#parameters = new Map(
      shapeOf(route.query).map(([name, schema]) => [
        name,
        unwrapped(schema) instanceof z.ZodArray ? "list" : "one",
      ]),
    );
    if (route.keyInQueryAt !== undefined) this.#parameters.set("key", "one");
    this.#headers = shapeOf(route.header).map(([name]) => ({
      name,
      lowerCase: name.toLowerCase(),
    }));
  }

  /** Returns the answer if the request is refused. */
  check(deps: Deps, request: RequestView): Awaitable<RouteCall | PlainResponse> {
    const parsed = this.#query(request.target);
    if (parsed instanceof RequestRefusal) return refuse(request, parsed);
    const param = this.#param(request.target, parsed.key);
    if (param instanceof RequestRefusal) return refuse(request, param);
    const query = parsed.output;
    if (query instanceof RequestRefusal) return refuse(request, query);
    const header = this.#header(request);
    if (header instanceof RequestRefusal) return refuse(request, header);
    const { gateway } = deps;
    const { right } = this.#route;
    const isNeed =
      typeof right === "string" && right !== "public" && right !== "token" && right !== "command";
    const refusal = isNeed ? lacking(gateway, [right]) : undefined;
    if (refusal !== undefined) return refusal;
    const format = this.#body ?? (hasBody(request) ? NO_FIELDS_IN_WRITE : undefined);
    return andThen(format && readBody(format, deps, request), (body) => {
      if (body instanceof RequestRefusal) return refuse(request, body);
      const call = { deps, gateway, request, param, query, header, body };
      if (typeof right === "string" || gateway.guard === undefined) return call;
      return lacking(gateway, right(call)) ?? call;
    });
  }

  #query(target: string): ParsedQuery | RequestRefusal {
    const text = target.slice(pathOf(target).length + 1);
    if (text === this.#lastQuery?.text) return this.#lastQuery;
    const given = parseQuery(text, this.#parameters);
    if (given instanceof RequestRefusal) return given;
    const { keyInQueryAt, queryFirst, query = ANY } = this.#route;
    const first = queryFirst && outputOf(queryFirst, given, "parameter");
    if (first instanceof RequestRefusal) return first;
    const key = keyInQueryAt === undefined ? undefined : given["key"]?.toString();
    this.#lastQuery = { text, key, output: outputOf(query, given, "parameter") };
    return this.#lastQuery;
  }

  #param(target: string, key: string | undefined): unknown {
    const { param, keyInQueryAt } = this.#route;
    if (param === undefined) return undefined;
    if (key !== undefined && pathOf(target) !== keyInQueryAt) {
      return badRequest("Give the key in the path or as ?key=, not both.");
    }
    const text = key?.replace(/[%\x80-\xff]/gu, (byte) => `%${byte.charCodeAt(0).toString(16)}`);
    return outputOf(param, text ?? this.#pattern.paramIn(target), "path's", this.#pattern.name);
  }

  #header(request: RequestView): unknown {
    const { header = ANY } = this.#route;
    let given: Record<string, string> | undefined;
    for (const { name, lowerCase } of this.#headers) {
      const value = request.header(lowerCase);
      if (value === undefined) continue;
      given ??= {};
      given[name] = value;
    }
    if (given !== undefined) return outputOf(header, given, "header");
    this.#withoutHeaders ??= outputOf(header, {}, "header");
    return this.#withoutHeaders;
  }
}

/** A batch refuses the bodies of its reads itself, and shares its headers with them. */
function hasBody(request: RequestView): boolean {
  if (request.batch !== undefined) return false;
  const length = request.header("content-length") ?? "0";
  return length !== "0" || request.header("transfer-encoding") !== undefined;
}

/** Returns the answer to a caller who lacks one of these rights. */
export function lacking({ guard }: Gateway, needs: readonly Need[]): PlainResponse | undefined {
  for (const need of needs) {
    const missing = guard?.missing(need);
    if (missing !== undefined) return forbidden(missing);
  }
  return undefined;
}
