/**
 * The declaration of a route, and what its handler receives. The checks of a request and the API
 * document both follow from the declaration.
 */
import type { MiddlewareHandler } from "hono";
import type * as z from "zod";
import type { ErrorCode } from "../../../../clients/contract.ts";
import type { Need } from "../../access/principal.ts";
import type { Gateway } from "../../gateway.ts";
import type { Door } from "../access/door.ts";
import type { Deps } from "../deps.ts";
import type { HttpLogger } from "../logger.ts";
import type { DocumentedAnswer } from "../openapi/call.ts";
import type { BodyFormat } from "../request/body.ts";
import type { RequestView } from "../request/request-view.ts";

export interface Route<Param = unknown, Query = unknown, Header = unknown, Body = unknown> {
  readonly method: "GET" | "PUT" | "POST" | "PATCH" | "DELETE";
  /** May have one parameter, which can contain slashes: `/v1/locks/:name/renew`. */
  readonly path: string;
  /** The operation id. Pages for people have none, and are not in the API document. */
  readonly id: string | undefined;
  readonly summary: string;
  /**
   * - `public`: needs no token.
   * - `token`: any valid token.
   * - `command`: the rights for what the command does, which the gateway checks.
   * - A named right is checked before the body is read, and the result of a function afterwards.
   */
  readonly right:
    | "public"
    | "token"
    | "command"
    | Extract<Need, string>
    | ((input: Input<Param, Query, Header, Body>) => readonly Need[]);
  /** Also answered by a node without its state (access/state-gate.ts). */
  readonly isDiagnostic?: true;
  /** Logs each call with its caller; with `hourly`, only one success per caller and hour. */
  readonly audit?: "always" | "hourly";
  /** The token's limits count each command instead of the request, and an error is a text. */
  readonly protocol?: "redis";
  /** The token's limits count each call within the request instead of the request. */
  readonly carriesCalls?: true;
  /** An accelerated route that a batch may call. Its answer asks `isLarge` about its values. */
  readonly inBatch?: true;
  /** The body may ask for a wait, so only a batch, which allows none, bypasses Hono. */
  readonly mayWait?: true;
  /** Runs before the request is validated. */
  readonly middleware?: MiddlewareHandler<Env<Pick<RouteCall, "deps">>>;
  /** Gets the parameter of the path as it was sent, with its `%` escapes. */
  readonly param?: z.ZodType<Param>;
  /** The path at which `?key=` replaces the parameter, for keys that a path cannot contain. */
  readonly keyInQueryAt?: string;
  /** An object, or a transform of one. Other parameters are refused. */
  readonly query?: z.ZodType<Query>;
  /** The part of the query whose faults are reported before those of the path, as released. */
  readonly queryFirst?: z.ZodType;
  /** An object, or a transform of one. Other headers are ignored. */
  readonly header?: z.ZodType<Header>;
  /** By default, the body must be empty or `{}`. */
  readonly body?: BodyFormat<Body>;
  readonly answers: readonly DocumentedAnswer[];
  /** Besides the errors that any request can get. */
  readonly errors?: readonly ErrorCode[];
}

/** The outputs of a route's schemas. Equal requests may share them, so they must not be changed. */
export interface Input<Param = unknown, Query = unknown, Header = unknown, Body = unknown> {
  readonly param: Param;
  readonly query: Query;
  readonly header: Header;
  readonly body: Body;
}

/** A valid and permitted request: `c.var` in a handler. */
export type RouteCall<Valid = Input> = Valid & {
  readonly deps: Deps;
  readonly gateway: Gateway;
  readonly request: RequestView;
};

/** What the middleware and the accelerator need of a node. */
export interface Services {
  readonly door: Door;
  readonly logger: HttpLogger;
}

export interface Env<Variables extends object = RouteCall> {
  readonly Bindings: { readonly services: Services; readonly request: RequestView };
  readonly Variables: Variables;
}
