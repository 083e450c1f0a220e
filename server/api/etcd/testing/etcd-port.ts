/** A port for etcd's clients before a store without a cluster. */
import { SystemClock } from "../../../platform/clock.ts";
import { createLogger } from "../../../platform/logger.ts";
import { FakeGateway } from "../../http/testing/fake-gateway.ts";
import { EtcdServer, type EtcdServerOptions } from "../etcd-server.ts";
import { EtcdService, type EtcdServiceOptions } from "../etcd-service.ts";
import { STATUS_RESPONSE } from "../wire/cluster-messages.ts";
import { NOTHING } from "../wire/kv-messages.ts";
import { GrpcClient } from "./grpc-client.ts";

export type PortOptions = Partial<EtcdServerOptions & EtcdServiceOptions>;

export interface EtcdPort {
  readonly gateway: FakeGateway;
  readonly server: EtcdServer;
  readonly client: GrpcClient;
  readonly url: string;
}

export async function startServer(
  gateway: FakeGateway,
  options: PortOptions = {},
): Promise<EtcdServer> {
  const all: Omit<EtcdServerOptions, "service"> & EtcdServiceOptions = {
    gateway,
    clock: new SystemClock(),
    logger: createLogger({ level: "error", format: "json", nodeId: 1 }),
    bindAddress: "127.0.0.1",
    version: "0.0.0",
    connectionsMax: 8,
    members: (done) => {
      const clientUrl = "http://127.0.0.1:23791";
      const peerUrl = "http://127.0.0.1:9001";
      done([{ id: 1, peerUrl, clientUrl, hasVote: true, isFull: false }]);
    },
    metrics: () => Promise.resolve("raft_kv_up 1\n"),
    ...options,
  };
  const service = new EtcdService(all);
  const server = new EtcdServer({ service: () => service, ...all });
  await new Promise<void>((resolve, reject) => {
    server.listen(0, (error) => (error === undefined ? resolve() : reject(error)));
  });
  return server;
}

export function closeServer(server: EtcdServer, graceMs = 0): Promise<void> {
  return new Promise((resolve) => server.close(graceMs, resolve));
}

/** Runs `use` with a client, and closes everything behind it. */
export async function withPort(
  use: (port: EtcdPort) => Promise<void>,
  options: PortOptions = {},
  gateway = new FakeGateway(),
): Promise<void> {
  const server = await startServer(gateway, options);
  const client = new GrpcClient(server.port);
  // The first call gives the store its first revision.
  await client.call("Maintenance/Status", [NOTHING, STATUS_RESPONSE], {});
  try {
    await use({ gateway, server, client, url: `http://127.0.0.1:${server.port}` });
  } finally {
    client.session.destroy();
    await closeServer(server);
  }
}
