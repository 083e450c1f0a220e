/** Shared roles, for admins. */
import { namedRolesIn, setRole } from "../../access/named-roles.ts";
import type { Gateway } from "../../gateway.ts";
import { nothing } from "../coordination/bodies.ts";
import type { Query } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import { type Answer, type Answering, jsonAnswer, writeHeaders } from "../response/answer.ts";
import { refuse } from "../response/error-response.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";
import { byAdmin, levelOfRights, readByAdmin, refuseOnOlder } from "./admin-call.ts";
import { roleName, roleWanted } from "./bodies.ts";

export function listRoles(gateway: Gateway, request: RequestView): Answering {
  return readByAdmin(gateway, request, () => ({ roles: namedRolesIn(gateway.reader.system) }));
}

export function putRole(gateway: Gateway, request: RequestView): Answering {
  return byAdmin(
    gateway,
    request,
    roleWanted,
    ({ roles }, change, query) => {
      const name = nameIn(query);
      if (name instanceof RequestRefusal) return refuse(request, name);
      const early = refuseOnOlder(gateway, levelOfRights(roles));
      if (early === undefined) change(setRole(name, roles), done);
      return early;
    },
    ["name"],
  );
}

export function deleteRole(gateway: Gateway, request: RequestView): Answering {
  return byAdmin(
    gateway,
    request,
    nothing,
    (_fields, change, query) => {
      const name = nameIn(query);
      if (name instanceof RequestRefusal) return refuse(request, name);
      change(setRole(name, undefined), done);
      return undefined;
    },
    ["name"],
  );
}

function nameIn(query: Query): string | RequestRefusal {
  const name = Buffer.from(query.get("name") ?? "", "latin1").toString();
  return roleName.safeParse(name).success
    ? name
    : badRequest("Give the role as ?name=, with 1 to 128 characters.");
}

function done(revision: number): Answer {
  return jsonAnswer(`{"revision":${revision}}`, writeHeaders(revision));
}
