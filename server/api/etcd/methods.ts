/** All methods, by the paths that both forms use. */
import type { Activity, Meter } from "../insight/index.ts";
import type { Method } from "./method.ts";
import { type AuthParts, authMethods } from "./services/auth.ts";
import { type ClusterParts, clusterMethods } from "./services/cluster.ts";
import { electionMethods, lockMethods } from "./services/concurrency.ts";
import { type HealthParts, healthMethods } from "./services/health.ts";
import { kvMethods } from "./services/kv.ts";
import { leaseMethods } from "./services/lease.ts";
import { type MaintenanceParts, maintenanceMethods } from "./services/maintenance.ts";
import type { RangeParts } from "./services/range.ts";
import { type WatchParts, watchMethods } from "./watch/watch-service.ts";

export interface ServiceParts
  extends AuthParts,
    ClusterParts,
    MaintenanceParts,
    RangeParts,
    WatchParts {
  readonly gateway: HealthParts["gateway"] & MaintenanceParts["gateway"];
  readonly clock: HealthParts["clock"] & MaintenanceParts["clock"];
}

/** The packages of protobuf, for services that are not in `etcdserverpb`. */
const PACKAGES: Readonly<Record<string, string>> = {
  Lock: "v3lockpb",
  Election: "v3electionpb",
  Health: "grpc.health.v1",
};

/** Where JSON finds the methods of each service. */
export const REST_PATHS: Readonly<Record<string, readonly string[]>> = {
  "KV/Range": ["/v3/kv/range"],
  "KV/Put": ["/v3/kv/put"],
  "KV/DeleteRange": ["/v3/kv/deleterange"],
  "KV/Txn": ["/v3/kv/txn"],
  "KV/Compact": ["/v3/kv/compaction"],
  "Watch/Watch": ["/v3/watch"],
  "Lease/LeaseGrant": ["/v3/lease/grant"],
  "Lease/LeaseRevoke": ["/v3/lease/revoke", "/v3/kv/lease/revoke"],
  "Lease/LeaseKeepAlive": ["/v3/lease/keepalive"],
  "Lease/LeaseTimeToLive": ["/v3/lease/timetolive", "/v3/kv/lease/timetolive"],
  "Lease/LeaseLeases": ["/v3/lease/leases", "/v3/kv/lease/leases"],
  "Cluster/MemberAdd": ["/v3/cluster/member/add"],
  "Cluster/MemberRemove": ["/v3/cluster/member/remove"],
  "Cluster/MemberUpdate": ["/v3/cluster/member/update"],
  "Cluster/MemberList": ["/v3/cluster/member/list"],
  "Cluster/MemberPromote": ["/v3/cluster/member/promote"],
  "Maintenance/Alarm": ["/v3/maintenance/alarm"],
  "Maintenance/Status": ["/v3/maintenance/status"],
  "Maintenance/Defragment": ["/v3/maintenance/defragment"],
  "Maintenance/Hash": ["/v3/maintenance/hash"],
  "Maintenance/HashKV": ["/v3/maintenance/hashkv"],
  "Maintenance/Snapshot": ["/v3/maintenance/snapshot"],
  "Maintenance/MoveLeader": ["/v3/maintenance/transfer-leadership"],
  "Maintenance/Downgrade": ["/v3/maintenance/downgrade"],
  "Lock/Lock": ["/v3/lock/lock"],
  "Lock/Unlock": ["/v3/lock/unlock"],
  "Election/Campaign": ["/v3/election/campaign"],
  "Election/Proclaim": ["/v3/election/proclaim"],
  "Election/Leader": ["/v3/election/leader"],
  "Election/Observe": ["/v3/election/observe"],
  "Election/Resign": ["/v3/election/resign"],
  "Auth/Authenticate": ["/v3/auth/authenticate"],
  "Auth/AuthStatus": ["/v3/auth/status"],
  "Auth/AuthEnable": ["/v3/auth/enable"],
  "Auth/AuthDisable": ["/v3/auth/disable"],
  "Auth/UserAdd": ["/v3/auth/user/add"],
  "Auth/UserGet": ["/v3/auth/user/get"],
  "Auth/UserList": ["/v3/auth/user/list"],
  "Auth/UserDelete": ["/v3/auth/user/delete"],
  "Auth/UserChangePassword": ["/v3/auth/user/changepw"],
  "Auth/UserGrantRole": ["/v3/auth/user/grant"],
  "Auth/UserRevokeRole": ["/v3/auth/user/revoke"],
  "Auth/RoleAdd": ["/v3/auth/role/add"],
  "Auth/RoleGet": ["/v3/auth/role/get"],
  "Auth/RoleList": ["/v3/auth/role/list"],
  "Auth/RoleDelete": ["/v3/auth/role/delete"],
  "Auth/RoleGrantPermission": ["/v3/auth/role/grant"],
  "Auth/RoleRevokePermission": ["/v3/auth/role/revoke"],
};

/** `name` is a service and one of its methods, such as `KV/Range`. */
export function grpcPathOf(name: string): string {
  return `/${PACKAGES[name.slice(0, name.indexOf("/"))] ?? "etcdserverpb"}.${name}`;
}

const WRITES =
  /^(?:KV\/(?:Put|DeleteRange|Txn|Compact)|Lease\/Lease(?:Grant|Revoke)|Lock\/.*|Election\/(?:Campaign|Proclaim|Resign)|Maintenance\/MoveLeader)$/u;

export interface Listed {
  /** Undefined for a path that does not exist. */
  readonly method: Method | undefined;
  readonly meter: Meter;
}

export class Methods {
  /** Such as `KV/Range`. */
  readonly names: string[] = [];
  readonly #activity: Activity;
  readonly #byPath = new Map<string, Listed>();

  constructor(parts: ServiceParts, activity: Activity) {
    this.#activity = activity;
    const services: Readonly<Record<string, Record<string, Method>>> = {
      KV: kvMethods(parts),
      Watch: watchMethods(parts),
      Lease: leaseMethods(parts),
      Cluster: clusterMethods(parts),
      Maintenance: maintenanceMethods(parts),
      Auth: authMethods(parts),
      Lock: lockMethods(parts),
      Election: electionMethods(parts),
      Health: healthMethods(parts),
    };
    for (const [service, methods] of Object.entries(services)) {
      for (const [name, method] of Object.entries(methods)) this.#add(service, name, method);
    }
  }

  #add(service: string, own: string, method: Method): void {
    const name = `${service}/${own}`;
    this.names.push(name);
    const effect = WRITES.test(name) ? "write" : name.startsWith("KV/Range") ? "read" : "none";
    const listed = { method, meter: this.#activity.meters.named("etcd", name, effect) };
    this.#byPath.set(grpcPathOf(name), listed);
    for (const path of REST_PATHS[name] ?? []) this.#byPath.set(path, listed);
  }

  /** Finds a method by its path in either form. */
  find(path: string): Listed {
    const listed = this.#byPath.get(path);
    return (
      listed ?? { method: undefined, meter: this.#activity.meters.named("etcd", "unknown", "none") }
    );
  }
}
