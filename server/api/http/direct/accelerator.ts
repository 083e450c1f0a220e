/**
 * Answers the frequent routes without a Request, a Context or a Response. It takes the steps of the
 * middleware (routing/middleware.ts) by the same functions, and waits only where one of them must.
 */
import { assert } from "../../../../raft/index.ts";
import { tooMuch } from "../access/limited.ts";
import type { Deps } from "../deps.ts";
import type { RequestView } from "../request/request-view.ts";
import { type Answering, isAnswer, type PlainResponse } from "../response/answer.ts";
import { andThen } from "../routing/awaitable.ts";
import { handlerFailed } from "../routing/middleware.ts";
import type { Paths } from "../routing/paths.ts";
import type { AddedRoute } from "../routing/resource.ts";
import type { Services } from "../routing/route.ts";

/** Only node:http notices that a waiting client has gone. */
const MAY_WAIT = /[?&]wait/u;

export class Accelerator {
  readonly #paths: Paths<AddedRoute>;
  readonly #services: Services;

  constructor(paths: Paths<AddedRoute>, services: Services) {
    this.#paths = paths;
    this.#services = services;
  }

  /** Returns undefined if only the Hono application can answer. */
  routeOf(method: string, target: string): AddedRoute | undefined {
    if (MAY_WAIT.test(target)) return undefined;
    const route = this.#paths.routesOf(target).find((each) => each.method === method);
    return route?.direct === undefined || route.mayWait === true ? undefined : route;
  }

  answer(route: AddedRoute, request: RequestView): Answering {
    return guarded(this.#services, request, () =>
      andThen(this.#services.door.identify(request), (deps) =>
        isAnswer(deps) ? deps : serve(route, deps, request),
      ),
    );
  }
}

/** Answers for a caller who is identified already. */
export function answerAs(route: AddedRoute, deps: Deps, request: RequestView): Answering {
  return guarded(deps, request, () => serve(route, deps, request));
}

function guarded(
  services: Pick<Services, "logger">,
  request: RequestView,
  answer: () => Answering,
): Answering {
  const failed = (error: unknown): PlainResponse => handlerFailed(error, services, request);
  try {
    const answering = answer();
    return answering instanceof Promise ? answering.catch(failed) : answering;
  } catch (error) {
    return failed(error);
  }
}

function serve(route: AddedRoute, deps: Deps, request: RequestView): Answering {
  const { validator, direct, audit, carriesCalls } = route;
  assert(direct !== undefined, "the route is accelerated");
  const refusal = carriesCalls === true ? undefined : tooMuch(deps, request);
  if (refusal !== undefined) return refusal;
  const answering = andThen(validator.check(deps, request), (call) =>
    isAnswer(call) ? call : direct(call),
  );
  if (audit === undefined) return answering;
  return andThen(answering, (answer) => {
    deps.audit.note(route, deps.caller, request, answer.status);
    return answer;
  });
}
