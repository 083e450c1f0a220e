/** Creates, changes and removes named roles. */
import type { TokenRole } from "../../../clients/contract.ts";
import type { SystemReader, SystemRecord, SystemWrite } from "../../kv/index.ts";
import { bytesOf } from "../../kv/utf8.ts";
import { REMOVED_ROLES, ROLES, ROLES_MAX, recordOf } from "./named-roles.ts";
import type { Decide } from "./system-change.ts";
import { grantIn, numberIn, TOKENS } from "./token.ts";

/** Without `roles` the role is removed, and a later role of that name is not its tokens' role. */
export function setRole(
  name: string,
  roles: readonly TokenRole[] | undefined,
): Decide<"no-such-role" | "too-many"> {
  return (system) => {
    const role = system.find(recordOf(name));
    if (roles === undefined)
      return role ? removal(system, name, role) : { refusal: "no-such-role" };
    if (!role && system.list(ROLES).length >= ROLES_MAX) return { refusal: "too-many" };
    const value = bytesOf(JSON.stringify(roles));
    return { compares: [], changes: [{ name: recordOf(name), value, ttlMs: 0 }] };
  };
}

/**
 * Rewriting the tokens would move their expiries, and miss the connections that are open. So one
 * record marks the removal, and a later removal deletes the marks that no token needs any more.
 */
function removal(system: SystemReader, name: string, role: SystemRecord): SystemWrite {
  const newest = new Map<string, number>();
  for (const token of system.list(TOKENS)) {
    for (const named of grantIn(token).roleNames ?? []) {
      const mark = REMOVED_ROLES + bytesOf(named);
      newest.set(mark, Math.max(newest.get(mark) ?? 0, numberIn(token)));
    }
  }
  const ended = [role, ...system.list(REMOVED_ROLES).filter((mark) => !newest.has(mark.name))];
  const mark = REMOVED_ROLES + bytesOf(name);
  const number = newest.get(mark);
  return {
    compares: ended.map((record) => ({ name: record.name, revision: record.revision })),
    changes: [
      ...ended.map((record) => ({ name: record.name, value: undefined, ttlMs: 0 })),
      ...(number === undefined ? [] : [{ name: mark, value: String(number), ttlMs: 0 }]),
    ],
  };
}
