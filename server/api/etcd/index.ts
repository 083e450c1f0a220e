/** The entry point of etcd's protocol. */
export { EtcdServer } from "./etcd-server.ts";
export { EtcdService } from "./etcd-service.ts";
export type { EtcdMember } from "./services/cluster.ts";
