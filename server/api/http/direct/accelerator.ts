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
    return this.#paths
      .routesOf(target)
      .find((route) => route.method === method && route.direct !== undefined);
  }

  answer(route: AddedRoute, request: RequestView): Answering {
    const failed = (error: unknown): PlainResponse => handlerFailed(error, this.#services, request);
    try {
      const answer = andThen(this.#services.door.identify(request), (deps) =>
        isAnswer(deps) ? deps : (tooMuch(deps, request) ?? this.#serve(route, deps, request)),
      );
      return answer instanceof Promise ? answer.catch(failed) : answer;
    } catch (error) {
      return failed(error);
    }
  }

  #serve(route: AddedRoute, deps: Deps, request: RequestView): Answering {
    const { validator, direct, audit } = route;
    assert(direct !== undefined, "the route is accelerated");
    const answering = andThen(validator.check(deps, request), (call) =>
      isAnswer(call) ? call : direct(call),
    );
    if (audit === undefined) return answering;
    return andThen(answering, (answer) => {
      this.#services.audit.note(route, deps.caller, request, answer.status);
      return answer;
    });
  }
}
