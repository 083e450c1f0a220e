/** Checks the options that say how a node becomes a member: --cluster, --join and --discover. */
import type { MemberAddresses } from "../../platform/address.ts";
import type { ServerOptions } from "./config.ts";

const WILDCARDS: ReadonlySet<string> = new Set(["0.0.0.0", "::"]);

/** Undefined if the options leave them to the addresses at which the node listens. */
export function ownAddressesOf(options: ServerOptions): MemberAddresses | undefined {
  const { id, join, cluster, advertise } = options;
  const named = join ? [join.member] : cluster;
  return named ? named.find((member) => member.id === id) : advertise && { id, ...advertise };
}

export function membershipProblems(options: ServerOptions): readonly string[] {
  const { id, join, cluster, restore } = options;
  const isNamed = ownAddressesOf(options) !== undefined;
  const problems = [...discoveryProblems(options)];
  if (join !== undefined && cluster !== undefined) {
    problems.push(
      "--join and --cluster cannot be combined: the cluster tells a joining node its members",
    );
  }
  if (join !== undefined && restore !== undefined) {
    problems.push(
      "--restore creates a cluster: a joining node gets its data from the other members",
    );
  }
  if (join !== undefined && !isNamed) {
    problems.push(`--id ${id} is not the id of the member in --join, ${join.member.id}`);
  }
  if (cluster !== undefined && !isNamed) {
    const ids = cluster.map((member) => member.id).join(", ");
    problems.push(`--id ${id} is not in the cluster, which has the ids ${ids}`);
  }
  return problems;
}

function discoveryProblems(options: ServerOptions): readonly string[] {
  const { discover, advertise, listen, peerListen } = options;
  if (discover === undefined) return advertise ? ["--advertise needs --discover"] : [];
  const problems: string[] = [];
  if (options.cluster !== undefined || options.join !== undefined) {
    problems.push("--discover replaces --cluster and --join: the disk knows the members");
  }
  if (options.restore !== undefined) {
    problems.push("with --discover, a backup is restored by raft-kv found --restore FILE");
  }
  const isVague = [listen, peerListen].some((at) => at && (WILDCARDS.has(at.host) || !at.port));
  if (isVague && advertise === undefined) {
    problems.push(
      "--advertise PEER/CLIENT is missing: where do members and clients find this node?",
    );
  }
  return problems;
}
