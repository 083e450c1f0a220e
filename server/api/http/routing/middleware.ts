/**
 * The rules for all routes, in the order in which they apply. Each calls a function that the
 * accelerator calls, too (direct/accelerator.ts).
 */
import type { MiddlewareHandler } from "hono";
import { createMiddleware } from "hono/factory";
import { tooMuch } from "../access/limited.ts";
import type { RequestView } from "../request/request-view.ts";
import { traceOf } from "../request/trace.ts";
import { isAnswer, type PlainResponse, respond, toResponse } from "../response/answer.ts";
import { internalErrorResponse } from "../response/error-response.ts";
import type { Env, Route, Services } from "./route.ts";
import type { Validator } from "./validator.ts";

export const anonymous = createMiddleware<Env>(async (c, next) => {
  c.set("deps", c.env.services.door.everybodys);
  await next();
});

export function authenticate({ isDiagnostic }: Route): MiddlewareHandler<Env> {
  return async (c, next) => {
    const { services, request } = c.env;
    const { door } = services;
    const deps = await (isDiagnostic ? door.identifyObserver(request) : door.identify(request));
    if (isAnswer(deps)) return toResponse(deps);
    c.set("deps", deps);
    return next();
  };
}

export const rateLimit = createMiddleware<Env>(async (c, next) => {
  if (c.env.request.isTunnelled === true) return next();
  const refusal = tooMuch(c.get("deps"), c.env.request);
  return refusal === undefined ? next() : respond(refusal);
});

const DRY_RUN = /[?&]dryRun(?:=|=true|=1)?(?:&|$)/u;

export function audited(route: Route): MiddlewareHandler<Env> {
  return async (c, next) => {
    await next();
    // A request that was refused as forbidden or invalid has no checked query.
    const checked = c.get("query");
    const isDryRun =
      checked === undefined ? DRY_RUN.test(c.env.request.target) : Object(checked).dryRun === true;
    const { audit, caller } = c.get("deps");
    audit.note(route, caller, c.env.request, c.res.status, isDryRun);
  };
}

const VARIABLES = ["gateway", "request", "param", "query", "header", "body"] as const;

export function validate(validator: Validator): MiddlewareHandler<Env> {
  return async (c, next) => {
    const call = await validator.check(c.get("deps"), c.env.request);
    if (isAnswer(call)) return toResponse(call);
    for (const name of VARIABLES) c.set(name, call[name]);
    return next();
  };
}

/** The stack is only written to the log, never sent to the client. */
export function handlerFailed(
  error: unknown,
  { logger }: Pick<Services, "logger">,
  request: RequestView,
): PlainResponse {
  const { message, stack } = error instanceof Error ? error : new Error(String(error));
  logger.error(
    { event: "request-failed", error: message, stack, ...traceOf(request) },
    "A request handler failed.",
  );
  return internalErrorResponse();
}
