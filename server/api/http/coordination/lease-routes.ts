/** Leases. Keys that are written with `?lease=` are deleted with their lease. */
import { randomInt } from "node:crypto";
import { databaseOf, keyToJsonFields, type LeaseView } from "../../../kv/index.ts";
import type { Gateway } from "../../gateway.ts";
import { parsePlainRead, runRead } from "../keys/read.ts";
import { parseDigits } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { KEEPALIVE, LEASE_PATH, restOfPath, subjectOf } from "../request/target.ts";
import {
  type Answering,
  jsonAnswer,
  plainHeaders,
  readHeaders,
  writeHeaders,
} from "../response/answer.ts";
import {
  errorResponse,
  forbidden,
  internalErrorResponse,
  refuse,
} from "../response/error-response.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";
import { leaseWanted, nothing } from "./bodies.ts";
import { leftMs, parseForward, requestLease, withFields } from "./call.ts";

/** The range of `randomInt`. Two of 100,000 leases have the same id once in 50,000 clusters. */
const ID_MAX = 2 ** 48 - 1;

export function grantLease(gateway: Gateway, request: RequestView): Answering {
  const call = parseForward(request);
  if (call instanceof RequestRefusal) return refuse(request, call);
  return withFields(request, leaseWanted, ({ ttlMs }, respond) => {
    const wanted = { kind: "grant", lease: randomInt(1, ID_MAX), ttlMs } as const;
    requestLease(gateway, wanted, call.forward, respond, (result) => {
      if (result.kind !== "lease") return respond(internalErrorResponse());
      respond(jsonAnswer(`{"id":${result.lease},"ttlMs":${ttlMs}}`, plainHeaders(), 201));
    });
  });
}

export function renewLease(gateway: Gateway, request: RequestView): Answering {
  const call = parseForward(request);
  if (call instanceof RequestRefusal) return refuse(request, call);
  const lease = parseLease(subjectOf(request.target, LEASE_PATH, KEEPALIVE));
  if (lease instanceof RequestRefusal) return refuse(request, lease);
  return withFields(request, nothing, (_fields, respond) => {
    requestLease(gateway, { kind: "renew", lease }, call.forward, respond, (result) => {
      if (result.kind !== "lease") return respond(internalErrorResponse());
      respond(jsonAnswer(JSON.stringify({ id: lease, ttlMs: result.ttlMs })));
    });
  });
}

export function revokeLease(gateway: Gateway, request: RequestView): Answering {
  const call = parseForward(request);
  if (call instanceof RequestRefusal) return refuse(request, call);
  const lease = parseLease(restOfPath(request.target, LEASE_PATH));
  if (lease instanceof RequestRefusal) return refuse(request, lease);
  return withFields(request, nothing, (_fields, respond) => {
    requestLease(gateway, { kind: "revoke", lease }, call.forward, respond, (result) => {
      if (result.kind !== "deleted") return respond(internalErrorResponse());
      const { deleted, revision } = result;
      respond(jsonAnswer(JSON.stringify({ deleted, revision }), writeHeaders(revision)));
    });
  });
}

export function getLease(gateway: Gateway, request: RequestView): Answering {
  const read = parsePlainRead(request);
  if (read instanceof RequestRefusal) return refuse(request, read);
  const id = parseLease(restOfPath(request.target, LEASE_PATH));
  if (id instanceof RequestRefusal) return refuse(request, id);
  const missing = gateway.guard?.missing("some-writes");
  if (missing !== undefined) return forbidden(missing);
  return runRead(gateway, read, (reader, used) => {
    const { revision } = reader;
    const lease = reader.lease(id);
    if (lease === undefined) {
      const message = "The lease is unknown, has expired or was revoked.";
      return errorResponse("NOT_FOUND", message, { used, revision });
    }
    // The lease may have keys of other clients, which this caller may not read.
    const { guard } = gateway;
    const keys = lease.keys.filter(
      (key) => databaseOf(key) === 0 && guard?.missing({ right: "read", key }) === undefined,
    );
    return jsonAnswer(leaseJson(id, { ...lease, keys }, gateway), readHeaders(revision, used));
  });
}

function leaseJson(id: number, { ttlMs, expiresAt, keys }: LeaseView, gateway: Gateway): string {
  const expiresInMs = leftMs(gateway, expiresAt);
  const shown = keys.map((key) => `{${keyToJsonFields(key)}}`).join(",");
  return `{"id":${id},"ttlMs":${ttlMs},"expiresInMs":${expiresInMs},"keys":[${shown}]}`;
}

function parseLease(text: string): number | RequestRefusal {
  const lease = parseDigits(text);
  return lease === undefined || lease === 0 ? badRequest("This is not a valid lease id.") : lease;
}
