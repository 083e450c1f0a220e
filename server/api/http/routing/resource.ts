/** A small Hono application for one resource. Each route gets the middleware that it declares. */
import { type Context, Hono } from "hono";
import type { Group } from "../openapi/call.ts";
import { textErrors } from "../redis/text-errors.ts";
import { type Answering, respond } from "../response/answer.ts";
import type { Awaitable } from "./awaitable.ts";
import { anonymous, audited, authenticate, rateLimit, validate } from "./middleware.ts";
import type { Env, Input, Route, RouteCall } from "./route.ts";
import { Validator } from "./validator.ts";

export interface AddedRoute extends Route {
  /** The section of the API document. */
  readonly group: Group;
  readonly validator: Validator;
  /** The function with which the accelerator may answer. */
  readonly direct: ((call: RouteCall) => Answering) | undefined;
}

type RouteHandler<Valid> = (c: Context<Env<RouteCall<Valid>>>) => Awaitable<Response>;

export class Resource {
  readonly routes: AddedRoute[] = [];
  /** Private, so that there is no route without a declaration. */
  readonly #app = new Hono<Env>();
  readonly #group: Group;

  constructor(group: Group) {
    this.#group = group;
  }

  add<Param, Query, Header, Body>(
    route: Route<Param, Query, Header, Body>,
    handler: RouteHandler<Input<Param, Query, Header, Body>>,
  ): void;
  add(route: Route, handler: RouteHandler<Input>): void {
    this.#add(route, handler, undefined);
  }

  /** Adds a frequent route. Its Hono handler and the accelerator (direct/) both call `answer`. */
  addAccelerated<Param, Query, Header, Body>(
    route: Route<Param, Query, Header, Body> & { readonly middleware?: never },
    answer: (call: RouteCall<Input<Param, Query, Header, Body>>) => Answering,
  ): void;
  addAccelerated(route: Route, answer: (call: RouteCall) => Answering): void {
    this.#add(route, (c) => respond(answer(c.var)), answer);
  }

  mountIn(app: Hono<Env>): void {
    app.route("/", this.#app);
  }

  #add(route: Route, handler: RouteHandler<Input>, direct: AddedRoute["direct"]): void {
    const { method, path, right, audit, middleware } = route;
    const validator = new Validator(route);
    this.routes.push({ ...route, group: this.#group, validator, direct });
    if (right === "public") this.#app.on(method, path, anonymous);
    else if (route.protocol === "redis")
      this.#app.on(method, path, textErrors, authenticate(route));
    else if (route.carriesCalls === true) this.#app.on(method, path, authenticate(route));
    else this.#app.on(method, path, authenticate(route), rateLimit);
    if (audit !== undefined) this.#app.on(method, path, audited(route));
    if (middleware !== undefined) this.#app.on(method, path, middleware);
    this.#app.on(method, path, validate(validator), handler);
  }
}
