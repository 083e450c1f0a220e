/**
 * Parses request targets exactly as the client sent them. A key is everything between `/v1/kv/` and
 * the `?`, percent-decoded once and never normalised; it may contain `..`, `//` and `%2F`.
 */
import { API_PREFIX, LIMITS } from "../../../../clients/contract.ts";

export const LIST_PATH = `${API_PREFIX}/kv`;
/** All keys share this one route. */
export const KEY_PATH = `${API_PREFIX}/kv/`;
export const ALL_KEYS_PATH = `${API_PREFIX}/keys`;
export const EXPORT_PATH = `${API_PREFIX}/export`;
/** All collections share this one route, and all queues the next. */
export const COLLECTION_PATH = `${API_PREFIX}/collections/`;
export const QUEUE_PATH = `${API_PREFIX}/queues/`;
export const SESSIONS_PATH = `${API_PREFIX}/sessions`;
/** All idempotency keys share this one route. */
export const REQUEST_PATH = `${API_PREFIX}/requests/`;
export const TRANSACTION_PATH = `${API_PREFIX}/txn`;
export const WATCH_PATH = `${API_PREFIX}/watch`;
export const BACKUP_PATH = `${API_PREFIX}/backup`;
export const BACKUPS_PATH = `${API_PREFIX}/backups`;
export const JOURNAL_PATH = `${API_PREFIX}/journal`;
export const LEASES_PATH = `${API_PREFIX}/leases`;
export const LOCKS_PATH = `${API_PREFIX}/locks`;
/** All leases share this one route, and all locks the next. */
export const LEASE_PATH = `${API_PREFIX}/leases/`;
export const LOCK_PATH = `${API_PREFIX}/locks/`;
export const TOKENS_PATH = `${API_PREFIX}/tokens`;
/** All tokens share this one route. */
export const TOKEN_PATH = `${API_PREFIX}/tokens/`;
export const TICKETS_PATH = `${API_PREFIX}/tickets`;
export const ROLES_PATH = `${API_PREFIX}/roles`;
export const QUOTAS_PATH = `${API_PREFIX}/quotas`;
export const SETTINGS_PATH = `${API_PREFIX}/cluster/settings`;
export const MEMBERS_PATH = `${API_PREFIX}/members`;
/** All members share this one route. */
export const MEMBER_PATH = `${API_PREFIX}/members/`;
export const TRANSFER_PATH = `${API_PREFIX}/cluster/transfer`;
export const UPGRADE_PATH = `${API_PREFIX}/cluster/upgrade`;
/** All session ids share this one route. */
export const SESSION_PATH = `${API_PREFIX}/sessions/`;

/** Actions are at the end of the path, and have separate routes. */
export const KEEPALIVE = "/keepalive";
export const RENEW = "/renew";
export const SETTLE = "/settle";
export const PROMOTE = "/promote";
export const CLAIM = "/claim";
export const ACK = "/ack";
export const CLAIM_PATH = `${QUEUE_PATH}${CLAIM}`;
export const ACK_PATH = `${QUEUE_PATH}${ACK}`;
export const RENEW_JOB_PATH = `${QUEUE_PATH}${RENEW}`;
export const KEEPALIVE_PATH = `${LEASE_PATH}${KEEPALIVE}`;
export const RENEW_PATH = `${LOCK_PATH}${RENEW}`;
export const SETTLE_PATH = `${REQUEST_PATH}${SETTLE}`;
export const PROMOTE_PATH = `${MEMBER_PATH}${PROMOTE}`;

/**
 * Returns the route of a request, from the unchanged target: the URL of a Request has its dot
 * segments resolved, so `/v1/kv/../status` would be another route.
 */
export function routeOf(target: string): string {
  if (target.startsWith(KEY_PATH)) return KEY_PATH;
  if (target.startsWith(COLLECTION_PATH)) return COLLECTION_PATH;
  if (target.startsWith(QUEUE_PATH)) return withCall(target, QUEUE_PATH, CLAIM, ACK, RENEW);
  if (target.startsWith(SESSION_PATH)) return SESSION_PATH;
  if (target.startsWith(TOKEN_PATH)) return TOKEN_PATH;
  if (target.startsWith(LOCK_PATH)) return withCall(target, LOCK_PATH, RENEW);
  if (target.startsWith(LEASE_PATH)) return withCall(target, LEASE_PATH, KEEPALIVE);
  if (target.startsWith(REQUEST_PATH)) return withCall(target, REQUEST_PATH, SETTLE);
  if (target.startsWith(MEMBER_PATH)) return withCall(target, MEMBER_PATH, PROMOTE);
  const questionMark = target.indexOf("?");
  return questionMark === -1 ? target : target.slice(0, questionMark);
}

function withCall(target: string, path: string, ...calls: readonly string[]): string {
  const rest = restOfPath(target, path);
  return path + (calls.find((call) => rest.endsWith(call)) ?? "");
}

/** Requests of supervisors and monitoring. */
const NODE_PATHS: ReadonlySet<string> = new Set(["/livez", "/readyz", `${API_PREFIX}/status`]);

export function isAboutNode(target: string): boolean {
  return NODE_PATHS.has(routeOf(target));
}

/** Returns the limit for routes whose bodies may exceed a value; 0 for all others. */
export function ownBodyBytesMax(target: string): number {
  const route = routeOf(target);
  return route === TRANSACTION_PATH || route === COLLECTION_PATH ? LIMITS.transactionBytesMax : 0;
}

/** Returns the subject of an action at the end of a path. */
export function subjectOf(target: string, path: string, call: string): string {
  return restOfPath(target, path).slice(0, -call.length);
}

/** Returns the unchanged part of the target between `path` and the query. */
export function restOfPath(target: string, path: string): string {
  const questionMark = target.indexOf("?", path.length);
  return questionMark === -1 ? target.slice(path.length) : target.slice(path.length, questionMark);
}
