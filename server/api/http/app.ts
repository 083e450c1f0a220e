/**
 * The public HTTP API as one Hono application over a gateway: the paths, and the answers for
 * unknown ones. http-server.ts listens on a port.
 *
 * Each frequent route has exactly one handler and there is no middleware, because Hono would
 * otherwise compose promises around every request.
 */
import { BlockList } from "node:net";
import { Hono } from "hono";
import { LIMITS } from "../../../clients/contract.ts";
import type { Clock } from "../../../raft/index.ts";
import { SlicedWork } from "../../platform/sliced-work.ts";
import { type Caller, Keyring } from "../access/keyring.ts";
import { LongCalls } from "../access/long-calls.ts";
import { settingOr, valueLimit } from "../access/settings.ts";
import { Tickets } from "../access/tickets.ts";
import type { Gateway, NodeGateway } from "../gateway.ts";
import type { Insight } from "../insight/index.ts";
import { WatchHub } from "../watch/index.ts";
import { audited } from "./access/audit.ts";
import { Door } from "./access/door.ts";
import { livez, readyz, welcome } from "./admin/status-routes.ts";
import { LockWaits } from "./coordination/lock-waits.ts";
import type { KvDeps } from "./keys/kv-routes.ts";
import type { HttpLogger } from "./logger.ts";
import { DASHBOARD, PAGES, Pages, type ReadPage } from "./pages.ts";
import { QueueWaits } from "./queues/queue-waits.ts";
import { clientAddressOf, sourceFor, sourceOf } from "./request/client-source.ts";
import type { RequestView } from "./request/request-view.ts";
import { routeOf } from "./request/target.ts";
import { traceOf } from "./request/trace.ts";
import type { Answer, Answering } from "./response/answer.ts";
import { errorResponse, internalErrorResponse } from "./response/error-response.ts";
import { type LargeAnswerLimits, LargeAnswers } from "./response/large-answers.ts";
import { pathMeant } from "./response/other-paths.ts";
import { type Deps, ROUTES } from "./routes.ts";

export interface App {
  readonly routes: readonly { readonly method: string; readonly path: string }[];
  answer(request: RequestView): Answering;
}

/** The bindings of Hono contain the request as the handlers see it. */
type Routes = Hono<{ Bindings: RequestView }>;

export interface AppOptions {
  readonly clock: Clock;
  readonly gateway: NodeGateway;
  /** By default, the rights depend on the gateway's state. */
  readonly keyring?: Keyring | undefined;
  readonly logger: HttpLogger;
  /** The version of this software, for /v1/status. */
  readonly version: string;
  /** The default if the cluster has no setting. */
  readonly valueBytesMax?: number | undefined;
  /** Proxies whose X-Forwarded-For header is trusted; none by default. */
  readonly trustedProxies?: BlockList | undefined;
  /** How long the answer to a write with an Idempotency-Key is remembered. */
  readonly answersKeptMs?: number | undefined;
  readonly largeAnswers?: LargeAnswerLimits | undefined;
  /** Without it there are no pages. */
  readonly readPage?: ReadPage | undefined;
  /** Without it there are no metrics. */
  readonly insight?: Insight | undefined;
}

/** The time for events in each pass of the event loop. */
const WATCH_BUDGET_MS = 2;

/** All paths with their allowed methods. */
const ALLOWED_METHODS = allowedMethods();

function allowedMethods(): ReadonlyMap<string, string> {
  const plain = ["/", "/livez", "/readyz", ...PAGES.keys()];
  const allowed = new Map(plain.map((path) => [path, "GET, HEAD"]));
  for (const [method, path] of ROUTES) {
    const before = allowed.get(path);
    const name = method === "GET" ? "GET, HEAD" : method;
    allowed.set(path, before === undefined ? name : `${before}, ${name}`);
  }
  return allowed;
}

export function createApp(options: AppOptions): App {
  const { gateway, clock, logger, insight, trustedProxies = new BlockList() } = options;
  const { answersKeptMs = LIMITS.answersKeptMsDefault } = options;
  const work = new SlicedWork(clock);
  const kv: KvDeps = {
    gateway,
    valueBytesMax: valueLimit(gateway, options.valueBytesMax),
    work,
    answers: new LargeAnswers(clock, work, options.largeAnswers),
    repeats: {
      answersKeptMs: settingOr(gateway, "answersKeptMs", answersKeptMs),
      sourceOf: (request) => sourceOf(request, trustedProxies, () => gateway.status().clusterId),
    },
  };
  const keyring = options.keyring ?? new Keyring(gateway);
  const shared = {
    answers: kv.answers,
    insight,
    clock,
    hub: new WatchHub({ gateway, clock, work: new SlicedWork(clock, WATCH_BUDGET_MS) }),
    waits: new LockWaits(gateway, clock),
    queueWaits: new QueueWaits(gateway, clock),
    longCalls: new LongCalls(keyring, clock),
    tickets: new Tickets(gateway, clock),
    allowances: keyring.allowances,
    version: options.version,
  };
  insight?.setWatches(() => shared.hub.size);
  const bind = (own: Gateway, caller: Caller, ticket?: string): Deps => {
    const repeats = { ...kv.repeats, sourceOf: sourceFor(caller, kv.repeats.sourceOf) };
    return { ...shared, caller, ticket, gateway: own, kv: { ...kv, gateway: own, repeats } };
  };
  const addressOf = (request: RequestView) => clientAddressOf(request, trustedProxies);
  const door = new Door(gateway, { keyring, tickets: shared.tickets, clock, addressOf }, bind);
  const hono: Routes = new Hono({
    getPath: (_request, context) => routeOf(context?.env?.target ?? "/"),
  });
  for (const route of ROUTES) {
    const [method, path] = route;
    const handler = door.guard(audited(route, logger, clock));
    hono.on(method, path, (c) => passed(handler(c)));
  }

  addPages(hono, options);
  hono.notFound((c) => passed(noSuchRoute(routeOf(c.env.target))));
  hono.onError((error, { env }) => {
    // The stack is only written to the log, never sent to the client.
    const what = { error: error.message, stack: error.stack, ...traceOf(env) };
    logger.error(what, "A request handler failed.");
    return passed(internalErrorResponse());
  });
  return { routes: hono.routes, answer: (request) => answerWith(hono, request) };
}

function answerWith(hono: Routes, request: RequestView): Answering {
  const { method } = request;
  const answer = received(hono.fetch(METHODS.get(method) ?? UNROUTED, request));
  if (method !== "HEAD") return answer;
  return answer instanceof Promise ? answer.then(withoutBody) : withoutBody(answer);
}

function withoutBody({ status, headers }: Answer): Answer {
  return { status, headers, body: null };
}

/** Hono only reads the method of a Request, so requests with the same method share one. */
const METHODS: ReadonlyMap<string, Request> = new Map([
  ...ROUTES.map(([method]) => [method, bareRequest(method)] as const),
  ["HEAD", bareRequest("GET")],
]);
/** No route has this method. */
const UNROUTED = bareRequest("OPTIONS");

function bareRequest(method: string): Request {
  return new Request("http://node/", { method });
}

/**
 * Hono returns what a handler returned, of any type, although its types only know a Response. These
 * two functions are the way in and out.
 */
function passed(answer: Answering): Response {
  return answer as unknown as Response;
}

function received(answer: unknown): Answering {
  return answer as Answering;
}

/** Requests that need no token: health checks and static pages. */
function addPages(app: Routes, { gateway, version, readPage }: AppOptions): void {
  app.get("/livez", (c) => passed(livez(c.env)));
  app.get("/readyz", (c) => passed(readyz(gateway, c.env)));
  const pages = new Pages(readPage ?? (() => undefined));
  for (const [path, file] of PAGES) app.get(path, (c) => passed(pages.answer(c.env, file)));
  app.get("/", ({ env }) => {
    const isPage = isBrowser(env) && pages.has(DASHBOARD);
    return passed(isPage ? pages.answer(env, DASHBOARD) : welcome(version));
  });
}

/** Browsers ask for HTML; curl and programs accept any type. */
function isBrowser(request: RequestView): boolean {
  return request.header("accept")?.includes("text/html") === true;
}

function noSuchRoute(route: string): Answer {
  const allow = ALLOWED_METHODS.get(route);
  if (allow === undefined) {
    const meant = pathMeant(route);
    const here = meant === undefined ? "" : ` Here it is ${meant}.`;
    const list = "GET / lists the most important ones.";
    return errorResponse("NO_SUCH_ROUTE", `There is no such path.${here} ${list}`);
  }
  const message = `This path accepts ${allow}.`;
  return errorResponse("METHOD_NOT_ALLOWED", message, { allow });
}
