/**
 * The service Auth. Users of etcd are tokens here: the user's name is that of the token, and the
 * password is the token itself, which the client then sends with each call.
 */
import type { Identity } from "../identity.ts";
import { type Method, refused, unary } from "../method.ts";
import { AUTH_FAILED, AUTH_NOT_ENABLED, Status, unimplemented } from "../status.ts";
import type { Visitors } from "../visitors.ts";
import {
  AUTH_STATUS_RESPONSE,
  AUTHENTICATE_REQUEST,
  AUTHENTICATE_RESPONSE,
} from "../wire/cluster-messages.ts";
import { NOTHING } from "../wire/kv-messages.ts";
import { userMethods } from "./users.ts";

const TOKENS = unimplemented("manage tokens with raft-kv token");
const ROLES = unimplemented("manage roles with raft-kv role");
const REQUIRED = unimplemented("require tokens with raft-kv settings tokens=on");

export interface AuthParts {
  readonly identity: Identity;
  readonly visitors: Visitors;
}

export function authMethods({ identity, visitors }: AuthParts): Record<string, Method> {
  const authenticate = unary(
    AUTHENTICATE_REQUEST,
    AUTHENTICATE_RESPONSE,
    (_visitor, { name, password: token }, answer, { caller: { address } }) => {
      visitors.passGate((refusal) => {
        if (refusal !== undefined) return answer(refusal);
        if (visitors.keyring.isOpen) return answer(AUTH_NOT_ENABLED);
        visitors.admit({ token, address, certificateName: undefined }, (visitor) => {
          if (visitor instanceof Status) answer(visitor.isAboutToken ? AUTH_FAILED : visitor);
          else if (visitor.name !== name) answer(AUTH_FAILED);
          else answer({ header: identity.header(), token });
        });
      });
    },
  );
  return {
    Authenticate: { ...authenticate, isForStrangers: true },
    AuthStatus: unary(NOTHING, AUTH_STATUS_RESPONSE, (_visitor, _asked, answer) => {
      answer({ header: identity.header(), enabled: !visitors.keyring.isOpen });
    }),
    ...userMethods(identity),
    AuthEnable: refused(REQUIRED),
    AuthDisable: refused(REQUIRED),
    UserAdd: refused(TOKENS),
    UserDelete: refused(TOKENS),
    UserChangePassword: refused(TOKENS),
    UserGrantRole: refused(TOKENS),
    UserRevokeRole: refused(TOKENS),
    RoleAdd: refused(ROLES),
    RoleDelete: refused(ROLES),
    RoleGrantPermission: refused(ROLES),
    RoleRevokePermission: refused(ROLES),
  };
}
