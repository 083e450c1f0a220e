/** Addresses beyond this machine at which somebody could read or change what is not his. */

import { formatHostPort, type HostPort, isLoopback } from "../../platform/address.ts";
import type { PeerEncryption } from "../../replica/peer/security/encryption.ts";

interface Exposure {
  readonly listen: HostPort;
  readonly peerListen: HostPort;
  readonly redisListen?: HostPort | undefined;
  readonly sentinelListen?: HostPort | undefined;
  readonly etcdListen?: HostPort | undefined;
  readonly peerEncryption?: PeerEncryption | undefined;
  readonly tlsCert?: string | undefined;
  readonly tlsClientCa?: string | undefined;
  readonly adminTokenFile?: string | undefined;
}

export function exposureProblems(exposure: Exposure): readonly string[] {
  const { listen, peerListen, redisListen, etcdListen, peerEncryption, tlsClientCa } = exposure;
  const hasTokens = exposure.tlsCert !== undefined && exposure.adminTokenFile !== undefined;
  const problems: string[] = [];
  const mayBeRead = peerEncryption === "off" || peerEncryption === "accepted";
  if (mayBeRead && !isLoopback(peerListen.host)) {
    problems.push(
      `--peer-listen ${formatHostPort(peerListen)}: with --peer-encryption ${peerEncryption}, anybody in the network can read the traffic. --insecure accepts that.`,
    );
  }
  if (tlsClientCa !== undefined || hasTokens) return problems;
  for (const [flag, address] of [
    ["--listen", listen],
    ["--redis-listen", redisListen],
    ["--sentinel-listen", exposure.sentinelListen],
    ["--etcd-listen", etcdListen],
  ] as const) {
    if (address === undefined || isLoopback(address.host)) continue;
    problems.push(
      `${flag} ${formatHostPort(address)} can be reached from other machines, and anybody there could read and change everything. Require a token (--admin-token-file and --tls-cert) or a client certificate (--tls-client-ca), or accept the risk with --insecure.`,
    );
  }
  return problems;
}
