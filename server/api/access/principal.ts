/**
 * The caller and its rights on keys and locks with certain prefixes. Rights are only added: no role
 * removes a right of another one.
 */
import type { RIGHTS } from "../../../clients/contract.ts";
import type { ByteString } from "../../kv/index.ts";
import { databaseOf, keyToJsonFields, nameOf, prefixEnd } from "../../kv/index.ts";

export type Right = (typeof RIGHTS)[number];

export interface Role {
  /** Has the database, as a key does. Empty for all keys of database 0, and all locks. */
  readonly prefix: ByteString;
  readonly may: readonly Right[];
}

export interface Principal {
  /** The number of the token, which is stored with its writes. */
  readonly number: number;
  readonly name: string;
  /** Allows everything. Only admins can create tokens and change settings. */
  readonly isAdmin: boolean;
  /** Allows backups, the journal, and reports of their results. */
  readonly mayBackUp?: true | undefined;
  /** The current rights. Named roles may change while a token is in use. */
  readonly roles: readonly Role[];
  /** The names of the shared roles. */
  readonly roleNames: readonly string[];
  /** The state of the shared roles when the caller was identified (named-roles.ts). */
  readonly rolesState: string;
  /** In cluster time; 0 for never. */
  readonly expiresAt: number;
}

/** The use of a key, a range or a lock. */
export type Need =
  | { readonly right: Right; readonly key: ByteString }
  | { readonly right: Right; readonly start: ByteString; readonly end: ByteString | undefined }
  /** The right to write any key at all. */
  | "some-writes"
  /** A backup contains all data, including the hashes of tokens, so no role allows it. */
  | "backup"
  | "admin";

/** These rights together allow every call of a queue, and so include `add`. */
export const OF_QUEUES = ["read", "write"] as const;

export function may(principal: Principal, need: Need): boolean {
  const { isAdmin, mayBackUp, roles } = principal;
  if (isAdmin) return true;
  if (need === "admin") return false;
  if (need === "backup") return mayBackUp === true;
  if (need === "some-writes") return roles.some((role) => role.may.includes("write"));
  if (roles.some((role) => role.may.includes(need.right) && covers(role.prefix, need))) return true;
  return need.right === "add" && OF_QUEUES.every((right) => may(principal, { ...need, right }));
}

function covers(prefix: ByteString, need: Exclude<Need, string>): boolean {
  const database = databaseOf(prefix);
  if ("key" in need) return databaseOf(need.key) === database && need.key.startsWith(prefix);
  if (databaseOf(need.start) !== database) return false;
  if (need.end !== undefined && databaseOf(need.end) !== database) return false;
  const end = prefixEnd(prefix);
  const isWithin = end === undefined || (need.end !== undefined && need.end <= end);
  return need.start >= prefix && isWithin;
}

/** Describes the missing right for people, without revealing the token. */
export function missingText({ name }: Principal, need: Need): string {
  if (need === "admin") return `${name} is not an admin.`;
  if (need === "backup") return `${name} is not an admin. Use a token created with --backup.`;
  if (need === "some-writes") return `${name} has no permission to write.`;
  const { right } = need;
  const database = databaseOf("key" in need ? need.key : need.start);
  const where = database === 0 ? "" : ` in database ${database}`;
  const verb = right === "add" ? "add jobs to" : right;
  if ("key" in need) return `${name} may not ${verb} {${keyToJsonFields(need.key)}}${where}.`;
  const isAll = nameOf(need.start) === "" && need.end === undefined;
  const what = isAll ? "all keys" : `all keys from {${keyToJsonFields(need.start)}} on`;
  return `${name} may not ${right} ${what}${where}. Use a prefix that a role of the token covers.`;
}
