/**
 * Identifies the caller of a request. The objects for its handler are created for this caller, and
 * are the only access of the handler to the store.
 *
 * While no token is needed, all callers share the same objects, and this costs a few comparisons.
 */
import { CLUSTER_HEADER, TUNNEL_PATH } from "../../../../clients/contract.ts";
import type { Clock } from "../../../../raft/index.ts";
import { GuardedGateway } from "../../access/guarded-gateway.ts";
import { type Caller, EVERYBODY, type Keyring } from "../../access/keyring.ts";
import type { GateRefusal, StateGate } from "../../access/state-gate.ts";
import type { Tickets } from "../../access/tickets.ts";
import { isToken } from "../../access/token.ts";
import { READ_OF_NO_KEYS } from "../../due/shown.ts";
import type { Gateway, NodeGateway } from "../../gateway.ts";
import type { Deps } from "../deps.ts";
import type { RequestView } from "../request/request-view.ts";
import { type PlainResponse, plainHeaders } from "../response/answer.ts";
import {
  forbidden,
  NEEDS_TOKEN,
  noStateResponse,
  readRefusedResponse,
  refuse,
} from "../response/error-response.ts";
import { RequestRefusal } from "../response/refusal.ts";
import type { Awaitable } from "../routing/awaitable.ts";
import { pathOf } from "../routing/path-pattern.ts";
import { tooManyGuesses } from "./limited.ts";

type Bind = (gateway: Gateway, caller: Caller, ticket?: string) => Deps;

interface Papers {
  readonly gate: StateGate;
  readonly keyring: Keyring;
  readonly tickets: Tickets;
  readonly clock: Pick<Clock, "now" | "after">;
  /** Returns the address of a client, also behind a proxy; undefined if unknown. */
  readonly addressOf: (request: RequestView) => string | undefined;
}

/** The whole cache is cleared when it is full. */
const KNOWN_MAX = 10_000;
const TICKET_OVER =
  "This ticket, or the token that created it, is no longer valid. Create another ticket.";
const ONLY_THIS_MACHINE =
  "Without tokens, an embedded node serves only requests whose address and Host are loopback, and " +
  "that no proxy has forwarded. Give it settings: { adminTokenFile }, or settings: { insecure: true } " +
  "if the application decides who may use the API.";
const MEANT_CLUSTER = CLUSTER_HEADER.toLowerCase();
const OTHER_CLUSTER = `This node belongs to another cluster than ${CLUSTER_HEADER} names.`;
const BEARER = /^Bearer +/iu;
/** As long as a request waits for a leader at a node that has its state. */
const LEADERLESS_MS = 1_000;

export class Door {
  readonly #gateway: NodeGateway;
  readonly #gate: StateGate;
  readonly #keyring: Keyring;
  readonly #tickets: Tickets;
  readonly #clock: Papers["clock"];
  readonly #addressOf: Papers["addressOf"];
  readonly #bind: Bind;
  /** For routes and clusters that need no token. */
  readonly everybodys: Deps;
  /** By the unchanged header. An entry serves until the rights of its token change. */
  readonly #known = new Map<string, Deps>();
  /** Kept, because a whole status costs too much for each write. */
  #clusterId: string | undefined;

  constructor(gateway: NodeGateway, papers: Papers, bind: Bind) {
    const { gate, keyring, tickets, clock, addressOf } = papers;
    this.#gate = gate;
    this.#gateway = gateway;
    this.#keyring = keyring;
    this.#tickets = tickets;
    this.#clock = clock;
    this.#addressOf = addressOf;
    this.#bind = bind;
    this.everybodys = this.#bound(EVERYBODY);
  }

  /** Returns the objects for the caller, or the answer to a request without a valid token. */
  identify(request: RequestView): Awaitable<Deps | PlainResponse> {
    if (request.record !== undefined && request.header("x-forwarded-for") !== undefined) {
      request.record.forwardedFor = this.#addressOf(request);
    }
    if (!this.#gate.isOpen) return this.#awaitGate(request);
    if (this.#isMisdirected(request)) {
      // A member that has lost its disk may name another cluster, so its client should try again.
      const code = this.#gateway.isReady() ? "OTHER_CLUSTER" : "STARTING";
      return refuse(request, new RequestRefusal(code, OTHER_CLUSTER));
    }
    if (this.#keyring.isOpen) {
      return request.needsToken === true ? forbidden(ONLY_THIS_MACHINE) : this.everybodys;
    }
    const known = this.#known.get(request.header("authorization") ?? "");
    if (known !== undefined && this.#keyring.isUnchanged(known.caller))
      return noted(known, request);
    return this.#find(request) ?? this.#lookAgain(request);
  }

  /** Like `identify`, for a route that only describes this node, and so waits for no state. */
  identifyObserver(request: RequestView): Awaitable<Deps | PlainResponse> {
    if (this.#gate.isOpen) return this.identify(request);
    const caller = this.#gate.observerOf(tokenIn(request), request.needsToken);
    return caller === undefined ? this.#toStranger(request) : noted(this.#bound(caller), request);
  }

  #isMisdirected(request: RequestView): boolean {
    const meant = request.header(MEANT_CLUSTER);
    if (meant === undefined) return false;
    this.#clusterId ??= this.#gateway.status().clusterId;
    return meant !== this.#clusterId;
  }

  #awaitGate(request: RequestView): Awaitable<Deps | PlainResponse> {
    if (mayPassOn(request)) return this.#refuse(request, this.#gate.refusal);
    return new Promise((resolve) => {
      this.#gate.wait((refusal) => {
        resolve(refusal === undefined ? this.identify(request) : this.#refuse(request, refusal));
      }, LEADERLESS_MS);
    });
  }

  #refuse(request: RequestView, refusal: GateRefusal): PlainResponse {
    const { startDoubt } = this.#gateway.status();
    const response = noStateResponse(refusal, startDoubt, request.awaitsContinue);
    if (mayPassOn(request)) response.headers["X-Accel-Redirect"] = "@next_node";
    return response;
  }

  /**
   * A node that repairs its log or its state cannot check tokens, and would seem down to
   * Prometheus. So its metrics say that, and nothing else.
   */
  #toStranger(request: RequestView): PlainResponse {
    const { state } = this.#gateway.status();
    const isMending = state === "repairing" || state === "recovering";
    if (!isMending || pathOf(request.target) !== "/metrics") {
      return this.#refuse(request, this.#gate.refusal);
    }
    const headers = { ...plainHeaders(), "Content-Type": "text/plain; version=0.0.4" };
    return { status: 200, headers, body: `raft_kv_state{state="${state}"} 1\n` };
  }

  #find(request: RequestView): Deps | undefined {
    const ticket = ticketIn(request);
    if (ticket !== undefined) {
      const holder = this.#tickets.find(ticket);
      return holder && noted(this.#bound(holder, ticket), request);
    }
    const principal = this.#keyring.find(tokenIn(request));
    if (principal === undefined) return undefined;
    const known = this.#bound(principal);
    if (this.#known.size >= KNOWN_MAX) this.#known.clear();
    this.#known.set(request.header("authorization") ?? "", known);
    return noted(known, request);
  }

  /**
   * Another node may have created the token just now, so this node checks again once it is up to
   * date.
   */
  #lookAgain(request: RequestView): Awaitable<Deps | PlainResponse> {
    const refusal = refusalFor(request);
    const token = tokenIn(request);
    const isTicket = ticketIn(request) !== undefined;
    if (!isTicket && token === "") return refuse(request, refusal);
    const { strangers } = this.#keyring;
    const tooMany = tooManyGuesses(strangers, this.#addressOf(request), request, this.#clock);
    if (tooMany !== undefined) return tooMany;
    if (!isTicket && !isToken(token)) return refuse(request, refusal);
    return new Promise((resolve) => {
      this.#gateway.read(READ_OF_NO_KEYS, (outcome) => {
        const found = this.#find(request);
        if (found !== undefined) resolve(found);
        else if (outcome.kind === "granted") resolve(refuse(request, refusal));
        else resolve(readRefusedResponse(outcome));
      });
    });
  }

  #bound(caller: Caller, ticket?: string): Deps {
    const own = new GuardedGateway(this.#gateway, this.#keyring, caller);
    return this.#bind(own, caller, ticket);
  }
}

/** Whether nginx offers to send the request to another node (docs/deploy/nginx.conf). */
function mayPassOn(request: RequestView): boolean {
  return request.header("x-raft-kv-pass-on") !== undefined;
}

function noted(deps: Deps, { record }: RequestView): Deps {
  if (record !== undefined && deps.caller !== EVERYBODY) record.token = deps.caller.name;
  return deps;
}

function refusalFor(request: RequestView): RequestRefusal {
  const isOver = ticketIn(request) !== undefined;
  const unknown = tokenIn(request) === "" ? "" : "This token is unknown. ";
  return new RequestRefusal("UNAUTHENTICATED", isOver ? TICKET_OVER : unknown + NEEDS_TOKEN);
}

/** Returns an empty text if there is none. */
function tokenIn(request: RequestView): string {
  return request.header("authorization")?.replace(BEARER, "") ?? "";
}

/** Tickets are only valid for watches. The request within a tunnel is identified again. */
function ticketIn(request: RequestView): string | undefined {
  const path = pathOf(request.target);
  const mayWatch = path === "/v1/watch" || (path === TUNNEL_PATH && tokenIn(request) === "");
  if (!mayWatch) return undefined;
  return /[?&]ticket=([\w-]+)/u.exec(request.target)?.[1];
}
