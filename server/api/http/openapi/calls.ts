/**
 * All calls of the HTTP API, as described in the API document. Tests compare this list with the
 * routes, with the parameters and answers of the handlers, and with docs/http.md.
 */
import * as z from "zod";
import { ERRORS, type ErrorCode } from "../../../../clients/contract.ts";
import { leaseWanted, lockHeld, lockWanted, nothing } from "../coordination/bodies.ts";
import { ACCESS } from "./access-calls.ts";
import * as answers from "./answers.ts";
import { type Answer, type Call, GUARDED, json, READING, UNSERVED, WRITING } from "./call.ts";
import { COLLECTIONS } from "./collection-calls.ts";
import { clients, cluster, events } from "./insight-answers.ts";
import { MEMBERS } from "./member-calls.ts";
import { GUARDS, HEADER, PAST_READ, PATH, QUERY, READ } from "./parameters.ts";
import { transaction } from "./transaction-body.ts";

/** Errors that can occur before the path is examined, or in any call. */
const ALWAYS: readonly ErrorCode[] = [
  ...(["BAD_REQUEST", "REQUEST_TIMEOUT", "BODY_TOO_LARGE", "URL_TOO_LONG"] as const),
  ...(["UNSUPPORTED_ENCODING", "UNKNOWN_HOST", "HEADERS_TOO_LARGE", "INTERNAL"] as const),
  ...(["UNSUPPORTED_TRANSFER_CODING", "TOO_MANY_CONNECTIONS", "OVERLOADED"] as const),
  ...(["UNAUTHENTICATED", "LIMIT_REACHED"] as const),
];
const WRITE_OPTIONS = [QUERY.db, QUERY.forward, QUERY.explain, ...GUARDS];
const CONDITIONS = [HEADER.ifMatch, HEADER.ifNoneMatch];
const RANGE = [QUERY.prefix, QUERY.start, QUERY.end];
const PUT_OPTIONS = [
  QUERY.prev,
  QUERY.ttl,
  QUERY.ttlMs,
  QUERY.lease,
  ...CONDITIONS,
  ...WRITE_OPTIONS,
];
const PUT_ERRORS: readonly ErrorCode[] = [
  ...(["BAD_KEY", "BAD_JSON", "CONDITION_FAILED", "LENGTH_REQUIRED", "NO_SUCH_LEASE"] as const),
  ...["LEASE_FULL" as const, ...GUARDED],
];

export function errorsOf(call: Call): readonly ErrorCode[] {
  return [...new Set([...call.errors, ...ALWAYS])].sort(
    (one, other) => ERRORS[one].status - ERRORS[other].status,
  );
}

const UNCHANGED: Answer = { status: 304, says: "The client has the current version." };
const RAW = { "text/plain": "text", "application/octet-stream": "bytes" } as const;

const KEYS: readonly Call[] = [
  {
    method: "get",
    path: "/v1/kv/{key}",
    id: "getKey",
    group: "Keys",
    summary: "Read a key or its history",
    parameters: [
      PATH.key,
      QUERY.raw,
      QUERY.history,
      QUERY.versions,
      HEADER.known,
      QUERY.db,
      ...PAST_READ,
    ],
    answers: [
      {
        status: 200,
        says: "The record; with raw only the value; with history the versions.",
        content: { "application/json": answers.record.or(answers.history), ...RAW },
      },
      UNCHANGED,
    ],
    errors: ["BAD_KEY", "NOT_FOUND", "COMPACTED", ...READING],
  },
  {
    method: "put",
    path: "/v1/kv/{key}",
    id: "putKey",
    group: "Keys",
    summary: "Write a key",
    parameters: [PATH.key, ...PUT_OPTIONS],
    body: "bytes",
    answers: [json(answers.written, "The key is written, and durable on a majority.")],
    errors: PUT_ERRORS,
  },
  {
    method: "put",
    path: "/v1/kv",
    id: "putKeyByQuery",
    group: "Keys",
    summary: "Write a key that a path cannot contain",
    parameters: [QUERY.writtenKey, ...PUT_OPTIONS],
    body: "bytes",
    answers: [json(answers.written, "The key is written, and durable on a majority.")],
    errors: PUT_ERRORS,
  },
  {
    method: "delete",
    path: "/v1/kv/{key}",
    id: "deleteKey",
    group: "Keys",
    summary: "Delete a key",
    parameters: [PATH.key, QUERY.prev, ...CONDITIONS, ...WRITE_OPTIONS],
    answers: [json(answers.deleted, "The key is deleted, or did not exist.")],
    errors: ["BAD_KEY", "CONDITION_FAILED", ...GUARDED],
  },
  {
    method: "get",
    path: "/v1/kv",
    id: "listKeys",
    group: "Keys",
    summary: "List keys and values in order",
    parameters: [
      ...[...RANGE, QUERY.key, QUERY.limit, QUERY.cursor, QUERY.reverse, QUERY.keys, QUERY.count],
      ...[QUERY.delimiter, HEADER.known, QUERY.db, ...PAST_READ],
    ],
    answers: [
      {
        status: 200,
        says: "A page, or the number of keys. As x-ndjson the whole list, with one record per line.",
        content: {
          "application/json": z.union([answers.page, answers.count, answers.record]),
          "application/x-ndjson": "text",
        },
      },
      UNCHANGED,
    ],
    errors: ["BAD_KEY", "NOT_FOUND", "COMPACTED", "TOO_MANY_LISTS", ...READING],
  },
  {
    method: "delete",
    path: "/v1/kv",
    id: "deleteRange",
    group: "Keys",
    summary: "Delete a range of keys",
    parameters: [
      ...RANGE,
      QUERY.key,
      QUERY.rangeLimit,
      QUERY.all,
      QUERY.withCollections,
      ...WRITE_OPTIONS,
    ],
    answers: [json(answers.deleted, "Repeat the call while there are more.")],
    errors: ["BAD_KEY", "TOO_MANY_KEYS", ...GUARDED],
  },
  {
    method: "post",
    path: "/v1/txn",
    id: "transact",
    group: "Transactions",
    summary: "Execute several operations atomically",
    parameters: [QUERY.db, ...READ, ...GUARDS],
    body: transaction,
    answers: [json(answers.transactionDone, "All operations of then or of else were executed.")],
    errors: [
      ...(["BAD_KEY", "BAD_JSON", "NOT_A_NUMBER", "NUMBER_OVERFLOW", "WRITE_TOO_LARGE"] as const),
      ...(["TOO_MANY_KEYS", "NO_SUCH_LEASE", "LEASE_FULL", "COMPACTED"] as const),
      ...[...GUARDED, "READ_TIMEOUT" as const, "UNKNOWN_REVISION" as const],
    ],
  },
  {
    method: "get",
    path: "/v1/watch",
    id: "watch",
    group: "Watching",
    summary: "Stream the changes of keys",
    parameters: [
      ...[QUERY.watchedKeys, QUERY.watchedPrefixes, QUERY.start, QUERY.end, QUERY.from],
      ...[QUERY.snapshot, QUERY.prev, QUERY.types, QUERY.wait, QUERY.waitMs, QUERY.ticket],
      HEADER.lastEventId,
    ],
    answers: [
      {
        status: 200,
        says: "An endless stream of events; with wait the first change.",
        content: { "text/event-stream": "text", "application/json": answers.polled },
      },
      { status: 204, says: "Tells a browser that reconnects to stop." },
    ],
    errors: ["BAD_KEY", "COMPACTED", "UNKNOWN_REVISION", "READ_TIMEOUT"],
  },
];

const LEASES_AND_LOCKS: readonly Call[] = [
  {
    method: "get",
    path: "/v1/leases",
    id: "listLeases",
    group: "Leases",
    summary: "List all leases",
    parameters: [QUERY.afterLease, QUERY.heldLimit, ...READ],
    answers: [json(answers.leases, "Repeat the call with the last id while there are more.")],
    errors: READING,
  },
  {
    method: "get",
    path: "/v1/locks",
    id: "listLocks",
    group: "Locks",
    summary: "List all locks and their holders",
    parameters: [QUERY.afterLock, QUERY.heldLimit, ...READ],
    answers: [json(answers.locks, "Repeat the call with the last name while there are more.")],
    errors: ["BAD_KEY", ...READING],
  },
  {
    method: "post",
    path: "/v1/leases",
    id: "grantLease",
    group: "Leases",
    summary: "Create a lease, with which keys expire together",
    parameters: [QUERY.forward],
    body: leaseWanted,
    answers: [json(answers.lease, "The lease lives until it was not renewed for ttlMs.", 201)],
    errors: ["BAD_JSON", "NO_ROOM", ...WRITING],
  },
  {
    method: "get",
    path: "/v1/leases/{id}",
    id: "getLease",
    group: "Leases",
    summary: "Read the remaining time and the keys of a lease",
    parameters: [PATH.lease, ...READ],
    answers: [json(answers.leaseState, "The lease.")],
    errors: ["NOT_FOUND", ...READING],
  },
  {
    method: "delete",
    path: "/v1/leases/{id}",
    id: "revokeLease",
    group: "Leases",
    summary: "End a lease, and delete its keys",
    parameters: [PATH.lease, QUERY.forward],
    answers: [json(answers.deleted, "The lease has ended.")],
    errors: ["NO_SUCH_LEASE", "BAD_JSON", ...WRITING],
  },
  {
    method: "post",
    path: "/v1/leases/{id}/keepalive",
    id: "renewLease",
    group: "Leases",
    summary: "Renew a lease",
    parameters: [PATH.lease, QUERY.forward],
    body: nothing,
    answers: [json(answers.lease, "The lease has its full time again.")],
    errors: ["NO_SUCH_LEASE", "BAD_JSON", ...WRITING],
  },
  {
    method: "post",
    path: "/v1/locks/{name}",
    id: "acquireLock",
    group: "Locks",
    summary: "Acquire a lock, or wait for it",
    parameters: [PATH.name, QUERY.forward],
    body: lockWanted,
    answers: [json(answers.lock, "The owner has the lock.")],
    errors: ["BAD_KEY", "BAD_JSON", "LOCK_HELD", "LOCK_LOST", "NO_ROOM", ...WRITING],
  },
  {
    method: "post",
    path: "/v1/locks/{name}/renew",
    id: "renewLock",
    group: "Locks",
    summary: "Keep a lock",
    parameters: [PATH.name, QUERY.forward],
    body: lockHeld,
    answers: [json(answers.lockRenewed, "The lock is held for its full time again.")],
    errors: ["BAD_KEY", "BAD_JSON", "LOCK_LOST", ...WRITING],
  },
  {
    method: "get",
    path: "/v1/locks/{name}",
    id: "getLock",
    group: "Locks",
    summary: "Read the holder of a lock",
    parameters: [PATH.name, ...READ],
    answers: [json(answers.lockState, "Somebody does.")],
    errors: ["BAD_KEY", "NOT_FOUND", ...READING],
  },
  {
    method: "delete",
    path: "/v1/locks/{name}",
    id: "releaseLock",
    group: "Locks",
    summary: "Release a lock",
    parameters: [PATH.name, QUERY.token, QUERY.forward],
    answers: [json(answers.lockReleased, "The lock passes to the client that has waited longest.")],
    errors: ["BAD_KEY", "BAD_JSON", "LOCK_LOST", ...WRITING],
  },
];

const REPEATS: readonly Call[] = [
  {
    method: "get",
    path: "/v1/requests/{key}",
    id: "getRequest",
    group: "Repeats",
    summary: "Read the outcome of a write with an Idempotency-Key",
    parameters: [PATH.request, QUERY.forward],
    answers: [json(answers.requestFate, "The outcome, as far as it is known.")],
    errors: READING,
  },
  {
    method: "post",
    path: "/v1/requests/{key}/settle",
    id: "settleRequest",
    group: "Repeats",
    summary: "Make the outcome of such a write final",
    parameters: [PATH.request, QUERY.forward],
    answers: [json(answers.requestFate, "A write that was not applied by now never will be.")],
    errors: ["REQUESTS_FULL", ...WRITING],
  },
  {
    method: "post",
    path: "/v1/sessions",
    id: "openSession",
    group: "Repeats",
    summary: "Open a session, so that retries apply once",
    parameters: [QUERY.forward],
    body: nothing,
    answers: [json(answers.session, "The new session.", 201)],
    errors: ["BAD_JSON", "SESSIONS_FULL", ...WRITING],
  },
  {
    method: "delete",
    path: "/v1/sessions/{id}",
    id: "closeSession",
    group: "Repeats",
    summary: "Close a session",
    parameters: [PATH.session, QUERY.forward],
    answers: [json(answers.sessionClosed, "The session is closed.")],
    errors: ["SESSION_EXPIRED", ...WRITING],
  },
];

const NODES: readonly Call[] = [
  {
    method: "get",
    path: "/v1/backup",
    id: "getBackup",
    group: "Nodes",
    summary: "Download a backup of everything",
    parameters: READ,
    answers: [
      {
        status: 200,
        says: "A file for `raft-kv verify` and `raft-kv server --restore`.",
        content: { "application/vnd.raft-kv.backup": "bytes" },
      },
    ],
    errors: READING,
  },
  {
    method: "get",
    path: "/v1/journal",
    id: "getJournal",
    group: "Nodes",
    summary: "Download the log entries since a backup, to restore any moment",
    parameters: [QUERY.afterEntry, QUERY.forward],
    answers: [
      {
        status: 200,
        says:
          "Log entries for `raft-kv rewind`; empty if there are no " +
          "newer ones. Their format is experimental, and may change.",
        content: { "application/vnd.raft-kv.journal": "bytes" },
      },
    ],
    errors: [...UNSERVED, "READ_TIMEOUT", "FORBIDDEN", "COMPACTED"],
  },
  {
    method: "get",
    path: "/v1/status",
    id: "getStatus",
    group: "Nodes",
    summary: "Read the state of a node",
    parameters: [],
    answers: [json(answers.status, "The state of this node alone.")],
    errors: [],
  },
  {
    method: "get",
    path: "/v1/cluster",
    id: "getCluster",
    group: "Nodes",
    summary: "Read the state of all members, and findings",
    parameters: [QUERY.trend],
    answers: [json(cluster, "For members that do not answer, the last known state.")],
    errors: ["STARTING"],
  },
  {
    method: "get",
    path: "/v1/clients",
    id: "getClients",
    group: "Nodes",
    summary: "List the clients, the slow requests and the commands of all nodes",
    parameters: [],
    answers: [json(clients, "What each member tells within two seconds. Only for admins.")],
    errors: ["FORBIDDEN", "STARTING"],
  },
  {
    method: "get",
    path: "/v1/events",
    id: "getEvents",
    group: "Nodes",
    summary: "List the events of a node: elections, stalls, slow disks",
    parameters: [QUERY.after],
    answers: [json(events, "The newest thousand events, oldest first.")],
    errors: [],
  },
  {
    method: "get",
    path: "/metrics",
    id: "getMetrics",
    group: "Nodes",
    summary: "Read the metrics for Prometheus",
    parameters: [],
    answers: [{ status: 200, says: "As text.", content: { "text/plain": "text" } }],
    errors: ["STARTING"],
  },
  {
    method: "get",
    path: "/livez",
    id: "getLive",
    group: "Nodes",
    summary: "Whether the process answers",
    parameters: [],
    answers: [json(answers.live, "It does.")],
    errors: [],
  },
  {
    method: "get",
    path: "/readyz",
    id: "getReady",
    group: "Nodes",
    summary: "Whether the node can commit a write",
    parameters: [],
    answers: [json(answers.ready, "It would.")],
    errors: [...UNSERVED, "STATE_DISPUTED"],
  },
  {
    method: "get",
    path: "/openapi.json",
    id: "getDocument",
    group: "Nodes",
    summary: "This document",
    parameters: [],
    answers: [{ status: 200, says: "OpenAPI 3.1.", content: { "application/json": "text" } }],
    errors: [],
  },
];

export const CALLS: readonly Call[] = [
  ...KEYS,
  ...LEASES_AND_LOCKS,
  ...REPEATS,
  ...ACCESS,
  ...COLLECTIONS,
  ...MEMBERS,
  ...NODES,
];
