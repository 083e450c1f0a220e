/**
 * All calls that concern the store or the cluster. Each handler gets its objects from the door
 * (access/door.ts), created for the caller and limited to its rights.
 */

import type { Clock } from "../../../raft/index.ts";
import type { Allowances } from "../access/allowances.ts";
import type { Caller } from "../access/keyring.ts";
import type { LongCalls } from "../access/long-calls.ts";
import type { Tickets } from "../access/tickets.ts";
import type { Gateway } from "../gateway.ts";
import type { Insight } from "../insight/index.ts";
import type { WatchHub } from "../watch/index.ts";
import { deleteBackupNote, listBackups, putBackupNote } from "./access/backup-notes-routes.ts";
import { deleteQuota, listQuotas, setQuota } from "./access/quota-routes.ts";
import { deleteRole, listRoles, putRole } from "./access/role-routes.ts";
import { createTicket } from "./access/ticket-route.ts";
import {
  createToken,
  getSettings,
  limitToken,
  listTokens,
  patchSettings,
  revokeToken,
} from "./access/token-routes.ts";
import { backup } from "./admin/backup-route.ts";
import { clients, cluster, events, metrics } from "./admin/insight-routes.ts";
import { journal } from "./admin/journal-route.ts";
import { status } from "./admin/status-routes.ts";
import { changeCollection } from "./collections/change-route.ts";
import { exportKeys } from "./collections/export-route.ts";
import { getCollection, listAllKeys } from "./collections/read-routes.ts";
import { listLeases, listLocks } from "./coordination/held-routes.ts";
import { getLease, grantLease, renewLease, revokeLease } from "./coordination/lease-routes.ts";
import { acquireLock, getLock, releaseLock, renewLock } from "./coordination/lock-routes.ts";
import type { LockWaits } from "./coordination/lock-waits.ts";
import { deleteRange } from "./keys/delete-range.ts";
import { deleteKey, getKey, type KvDeps, putKey } from "./keys/kv-routes.ts";
import { isKeyed, list } from "./keys/list-route.ts";
import { watch } from "./keys/watch-route.ts";
import {
  addMember,
  finishUpgrade,
  listMembers,
  moveMember,
  promoteMember,
  removeMember,
  transferLeadership,
} from "./members/routes.ts";
import { acknowledgeJobs, addJob, claimJobs, renewJobs } from "./queues/queue-routes.ts";
import type { QueueWaits } from "./queues/queue-waits.ts";
import type { RequestView } from "./request/request-view.ts";
import {
  ACK_PATH,
  ALL_KEYS_PATH,
  BACKUP_PATH,
  BACKUPS_PATH,
  CLAIM_PATH,
  COLLECTION_PATH,
  EXPORT_PATH,
  JOURNAL_PATH,
  KEEPALIVE_PATH,
  KEY_PATH,
  LEASE_PATH,
  LEASES_PATH,
  LIST_PATH,
  LOCK_PATH,
  LOCKS_PATH,
  MEMBER_PATH,
  MEMBERS_PATH,
  PROMOTE_PATH,
  QUEUE_PATH,
  QUOTAS_PATH,
  RENEW_JOB_PATH,
  RENEW_PATH,
  REQUEST_PATH,
  ROLES_PATH,
  SESSION_PATH,
  SESSIONS_PATH,
  SETTINGS_PATH,
  SETTLE_PATH,
  TICKETS_PATH,
  TOKEN_PATH,
  TOKENS_PATH,
  TRANSACTION_PATH,
  TRANSFER_PATH,
  UPGRADE_PATH,
  WATCH_PATH,
} from "./request/target.ts";
import type { Answering } from "./response/answer.ts";
import type { LargeAnswers } from "./response/large-answers.ts";
import { getRequest, settleRequest } from "./sessions/request-routes.ts";
import { closeSession, openSession } from "./sessions/session-routes.ts";
import { transact } from "./transactions/route.ts";

/** The objects for the requests of one caller. */
export interface Deps {
  readonly caller: Caller;
  readonly gateway: Gateway;
  readonly kv: KvDeps;
  readonly answers: LargeAnswers;
  readonly clock: Clock;
  readonly hub: WatchHub;
  readonly waits: LockWaits;
  readonly queueWaits: QueueWaits;
  readonly longCalls: LongCalls;
  readonly tickets: Tickets;
  readonly allowances: Allowances;
  /** The ticket that the caller used instead of a token. */
  readonly ticket?: string | undefined;
  readonly insight: Insight | undefined;
  /** The version of this software. */
  readonly version: string;
}

type Handler = (deps: Deps, request: RequestView) => Answering;

export const ROUTES: readonly (readonly [
  method: "GET" | "PUT" | "POST" | "PATCH" | "DELETE",
  path: string,
  handler: Handler,
])[] = [
  ["GET", KEY_PATH, ({ kv }, request) => getKey(kv, request)],
  ["PUT", KEY_PATH, ({ kv }, request) => putKey(kv, request)],
  ["DELETE", KEY_PATH, ({ kv }, request) => deleteKey(kv, request)],
  ["GET", LIST_PATH, ({ kv }, request) => (isKeyed(request.target) ? getKey : list)(kv, request)],
  ["PUT", LIST_PATH, ({ kv }, request) => putKey(kv, request)],
  [
    "DELETE",
    LIST_PATH,
    ({ kv }, request) => (isKeyed(request.target) ? deleteKey : deleteRange)(kv, request),
  ],
  ["GET", ALL_KEYS_PATH, ({ kv }, request) => listAllKeys(kv, request)],
  ["GET", EXPORT_PATH, ({ kv }, request) => exportKeys(kv, request)],
  ["GET", COLLECTION_PATH, ({ kv }, request) => getCollection(kv, request)],
  ["POST", COLLECTION_PATH, ({ kv }, request) => changeCollection(kv, request)],
  ["POST", QUEUE_PATH, ({ kv }, request) => addJob(kv, request)],
  ["POST", CLAIM_PATH, ({ kv, queueWaits }, request) => claimJobs(kv, queueWaits, request)],
  ["POST", ACK_PATH, ({ kv }, request) => acknowledgeJobs(kv, request)],
  ["POST", RENEW_JOB_PATH, ({ kv }, request) => renewJobs(kv, request)],
  ["POST", TRANSACTION_PATH, ({ kv }, request) => transact(kv, request)],
  ["GET", WATCH_PATH, (deps, request) => watch(deps, request)],
  ["POST", LEASES_PATH, ({ gateway }, request) => grantLease(gateway, request)],
  ["GET", LEASES_PATH, ({ gateway }, request) => listLeases(gateway, request)],
  ["GET", LEASE_PATH, ({ gateway }, request) => getLease(gateway, request)],
  ["POST", KEEPALIVE_PATH, ({ gateway }, request) => renewLease(gateway, request)],
  ["DELETE", LEASE_PATH, ({ gateway }, request) => revokeLease(gateway, request)],
  ["GET", LOCKS_PATH, ({ gateway }, request) => listLocks(gateway, request)],
  ["GET", LOCK_PATH, ({ gateway }, request) => getLock(gateway, request)],
  ["POST", LOCK_PATH, (deps, request) => acquireLock(deps, request)],
  ["POST", RENEW_PATH, ({ gateway }, request) => renewLock(gateway, request)],
  ["DELETE", LOCK_PATH, ({ gateway }, request) => releaseLock(gateway, request)],
  ["POST", SESSIONS_PATH, ({ kv }, request) => openSession(kv, request)],
  ["DELETE", SESSION_PATH, ({ kv }, request) => closeSession(kv, request)],
  ["GET", REQUEST_PATH, ({ kv }, request) => getRequest(kv, request)],
  ["POST", SETTLE_PATH, ({ kv }, request) => settleRequest(kv, request)],
  ["POST", TOKENS_PATH, ({ gateway }, request) => createToken(gateway, request)],
  ["GET", TOKENS_PATH, ({ gateway }, request) => listTokens(gateway, request)],
  ["PATCH", TOKEN_PATH, ({ gateway }, request) => limitToken(gateway, request)],
  ["DELETE", TOKEN_PATH, ({ gateway }, request) => revokeToken(gateway, request)],
  ["POST", TICKETS_PATH, (deps, request) => createTicket(deps, request)],
  ["GET", ROLES_PATH, ({ gateway }, request) => listRoles(gateway, request)],
  ["PUT", ROLES_PATH, ({ gateway }, request) => putRole(gateway, request)],
  ["DELETE", ROLES_PATH, ({ gateway }, request) => deleteRole(gateway, request)],
  ["GET", QUOTAS_PATH, ({ gateway }, request) => listQuotas(gateway, request)],
  ["PUT", QUOTAS_PATH, ({ gateway }, request) => setQuota(gateway, request)],
  ["DELETE", QUOTAS_PATH, ({ gateway }, request) => deleteQuota(gateway, request)],
  ["GET", SETTINGS_PATH, ({ gateway }, request) => getSettings(gateway, request)],
  ["PATCH", SETTINGS_PATH, ({ gateway }, request) => patchSettings(gateway, request)],
  ["GET", MEMBERS_PATH, ({ gateway }, request) => listMembers(gateway, request)],
  ["POST", MEMBERS_PATH, ({ gateway }, request) => addMember(gateway, request)],
  ["PATCH", MEMBER_PATH, ({ gateway }, request) => moveMember(gateway, request)],
  ["DELETE", MEMBER_PATH, ({ gateway }, request) => removeMember(gateway, request)],
  ["POST", PROMOTE_PATH, ({ gateway }, request) => promoteMember(gateway, request)],
  ["POST", TRANSFER_PATH, ({ gateway }, request) => transferLeadership(gateway, request)],
  ["POST", UPGRADE_PATH, ({ gateway }, request) => finishUpgrade(gateway, request)],
  ["GET", BACKUPS_PATH, ({ gateway }, request) => listBackups(gateway, request)],
  ["PUT", BACKUPS_PATH, ({ gateway }, request) => putBackupNote(gateway, request)],
  ["DELETE", BACKUPS_PATH, ({ gateway }, request) => deleteBackupNote(gateway, request)],
  ["GET", BACKUP_PATH, (deps, request) => backup(deps, request)],
  ["GET", JOURNAL_PATH, ({ gateway }, request) => journal(gateway, request)],
  ["GET", "/v1/cluster", ({ insight }, request) => cluster(insight, request)],
  ["GET", "/v1/clients", ({ insight, gateway }, request) => clients(insight, gateway, request)],
  ["GET", "/v1/events", ({ insight }, request) => events(insight, request)],
  ["GET", "/metrics", ({ insight }, request) => metrics(insight, request)],
  ["GET", "/v1/status", ({ gateway, version }, request) => status(gateway, version, request)],
];
