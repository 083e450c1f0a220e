/**
 * The calls of Auth that read users and roles: the names of tokens, and their shared roles. As in
 * etcd, only an admin gets the lists, and any other caller sees its own user and its own roles.
 */
import { databaseOf, prefixEnd, type SystemReader } from "../../../kv/index.ts";
import { namedRolesIn, rightsOfRole } from "../../access/named-roles.ts";
import type { Role } from "../../access/principal.ts";
import { tokensIn } from "../../access/tokens.ts";
import { READ_OF_NO_KEYS } from "../../due/shown.ts";
import type { Identity } from "../identity.ts";
import { type Method, unary } from "../method.ts";
import { CODES, PERMISSION_DENIED, Status, statusOfRefusal } from "../status.ts";
import type { Visitor } from "../visitors.ts";
import {
  NAMES_OF_ROLES,
  NAMES_OF_USERS,
  PERMISSION_TYPES,
  type Permission,
  ROLE_REQUEST,
  ROLE_RESPONSE,
  USER_REQUEST,
} from "../wire/cluster-messages.ts";
import { NOTHING } from "../wire/kv-messages.ts";
import type { Given, MessageType } from "../wire/message.ts";
import { NO_END } from "./keys.ts";

const NO_USER = new Status(CODES.failedPrecondition, "etcdserver: user name not found");
const NO_ROLE = new Status(CODES.failedPrecondition, "etcdserver: role name not found");
const FIRST_KEY = "\0";

export function userMethods(identity: Identity): Record<string, Method> {
  const reading = <Request, Response>(
    request: MessageType<Request>,
    response: MessageType<Response>,
    show: (
      visitor: Visitor,
      system: SystemReader,
      asked: Request,
    ) => (Given<Response> & object) | Status,
  ): Method =>
    unary(request, response, (visitor, asked, answer) => {
      const { gateway } = visitor;
      gateway.read(READ_OF_NO_KEYS, (outcome) => {
        if (outcome.kind === "refused") return answer(statusOfRefusal(outcome.reason));
        const shown = show(visitor, gateway.reader.system, asked);
        answer(shown instanceof Status ? shown : { ...shown, header: identity.header() });
      });
    });
  return {
    UserList: reading(NOTHING, NAMES_OF_USERS, (visitor, system) => {
      if (!isAdmin(visitor)) return PERMISSION_DENIED;
      return { users: sortedOnce(tokensIn(system).map(({ name }) => name)) };
    }),
    UserGet: reading(USER_REQUEST, NAMES_OF_ROLES, (visitor, system, { name }) => {
      if (!isAdmin(visitor)) {
        return name === visitor.name ? { roles: sortedOnce(visitor.roleNames) } : PERMISSION_DENIED;
      }
      const tokens = tokensIn(system).filter((token) => token.name === name);
      if (tokens.length === 0) return NO_USER;
      return { roles: sortedOnce(tokens.flatMap(({ roleNames = [] }) => roleNames)) };
    }),
    RoleList: reading(NOTHING, NAMES_OF_ROLES, (visitor, system) => {
      if (!isAdmin(visitor)) return PERMISSION_DENIED;
      return { roles: namedRolesIn(system).map(({ name }) => name) };
    }),
    RoleGet: reading(ROLE_REQUEST, ROLE_RESPONSE, (visitor, system, { role }) => {
      if (!isAdmin(visitor) && !visitor.roleNames.includes(role)) return PERMISSION_DENIED;
      const rights = rightsOfRole(system, role);
      return rights === undefined ? NO_ROLE : { perm: rights.flatMap(permissionsOf) };
    }),
  };
}

function isAdmin({ gateway }: Visitor): boolean {
  return gateway.guard?.missing("admin") === undefined;
}

function sortedOnce(names: readonly string[]): readonly string[] {
  return [...new Set(names)].sort((one, other) => (one < other ? -1 : 1));
}

/** etcd has no words for other databases, or for other rights than to read and to write. */
function permissionsOf({ prefix, may }: Role): readonly Permission[] {
  const type =
    `${may.includes("read") ? "READ" : ""}${may.includes("write") ? "WRITE" : ""}` as const;
  if (type === "" || databaseOf(prefix) !== 0) return [];
  const key = prefix === "" ? FIRST_KEY : prefix;
  return [
    { permType: PERMISSION_TYPES.indexOf(type), key, range_end: prefixEnd(prefix) ?? NO_END },
  ];
}
