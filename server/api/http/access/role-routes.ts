/** Shared roles, for admins. */
import { namedRolesIn, setRole } from "../../access/named-roles.ts";
import type { Gateway } from "../../gateway.ts";
import { nothing } from "../coordination/bodies.ts";
import type { Query } from "../request/query.ts";
import type { RequestView } from "../request/request-view.ts";
import type { Answering } from "../response/answer.ts";
import { badRequest, RequestRefusal } from "../response/refusal.ts";
import { byAdmin, levelOfRights, readByAdmin } from "./admin-call.ts";
import { roleName, roleWanted } from "./bodies.ts";

export function listRoles(gateway: Gateway, request: RequestView): Answering {
  return readByAdmin(gateway, request, () => ({ roles: namedRolesIn(gateway.reader.system) }));
}

export function putRole(gateway: Gateway, request: RequestView): Answering {
  return byAdmin(
    gateway,
    request,
    { body: roleWanted, parameters: ["name"] },
    ({ roles }, query) => {
      const name = nameIn(query);
      if (name instanceof RequestRefusal) return name;
      return { decide: setRole(name, roles), level: levelOfRights(roles) };
    },
  );
}

export function deleteRole(gateway: Gateway, request: RequestView): Answering {
  return byAdmin(gateway, request, { body: nothing, parameters: ["name"] }, (_fields, query) => {
    const name = nameIn(query);
    return name instanceof RequestRefusal ? name : { decide: setRole(name, undefined) };
  });
}

function nameIn(query: Query): string | RequestRefusal {
  const name = Buffer.from(query.get("name") ?? "", "latin1").toString();
  return roleName.safeParse(name).success
    ? name
    : badRequest("Give the role as ?name=, with 1 to 128 characters.");
}
