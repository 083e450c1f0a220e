/**
 * Converts the options of `raft-kv dev` into a command line for each node. The parser of the server
 * checks all of them here, so that errors are reported before any node starts.
 */
import { join } from "node:path";
import {
  formatCluster,
  formatHostPort,
  type HostPort,
  type MemberAddresses,
  parseCluster,
  parseHostPort,
} from "../../platform/address.ts";
import { defaultAddresses, loadServerConfig, serverSchema } from "../settings/config.ts";
import { ConfigError, type OptionSources, parseOptions } from "../settings/options.ts";
import {
  type DevOptions,
  devSchema,
  ETCD_PORTS_ABOVE,
  PEER_PORTS_ABOVE,
  REDIS_PORTS_ABOVE,
  SENTINEL_PORTS_ABOVE,
} from "./dev-options.ts";

export interface DevPlan {
  /** Contains a directory for each node, and the control file of the supervisor. */
  readonly dataDirectory: string;
  readonly peerSecretFile: string;
  /** In the format of `--cluster`, which `MEMBERS_FILE` saves for the next start. */
  readonly members: string;
  readonly nodes: readonly PlannedNode[];
}

export interface PlannedNode {
  readonly name: string;
  readonly client: HostPort;
  readonly peer: HostPort;
  readonly redis: HostPort | undefined;
  readonly etcd: HostPort | undefined;
  /** The Sentinel port, if `dev` has chosen it. */
  readonly sentinel: HostPort | undefined;
  readonly data: string;
  readonly clusterId: string;
  /** The backup with which the node begins. */
  readonly restore: string | undefined;
  readonly restoreClock?: "keep" | "off" | undefined;
  /** The arguments after the script. */
  readonly args: readonly string[];
}

const NODES_DEFAULT = 3;
/** A file in the data directory. */
export const MEMBERS_FILE = "members";

export function parseDevOptions(sources: OptionSources): DevOptions {
  const rules = {
    command: "dev",
    short: new Map([["-n", "--nodes"]]),
    fileAliases: new Map([["members", "cluster"]]),
    foreign: serverSchema,
    foreignPlace: (flag: string) =>
      `${flag} is an option of the nodes, after --: raft-kv dev -- ${flag} … (npm start -- -- ${flag} …)`,
  };
  // The nodes get the same variables, and warn about unknown ones.
  return parseOptions(devSchema, sources, rules).options;
}

/** `args` are those of `dev`. Arguments after `--` go to every node. Throws a `ConfigError`. */
export function planDevCluster(sources: OptionSources): DevPlan {
  const split = sources.args.indexOf("--");
  const own = split < 0 ? sources.args : sources.args.slice(0, split);
  const forServer = split < 0 ? [] : sources.args.slice(split + 1);
  const options = parseDevOptions({ ...sources, args: own });
  const described = options.cluster ?? membersBefore(options, sources);
  const count = options.nodes ?? described?.length ?? NODES_DEFAULT;
  if (options.cluster !== undefined && options.basePort !== undefined) {
    throw new ConfigError("dev", [
      "--base-port cannot be combined with a description of the members",
    ]);
  }
  const members =
    described ??
    Array.from({ length: count }, (_, index) => addressesOf(index + 1, options.basePort));
  if (members.length !== count) {
    throw new ConfigError("dev", [
      `there are ${members.length} members in the description, but --nodes is ${count}`,
    ]);
  }
  const shared = options.config === undefined ? [] : ["--config", options.config];
  const peerSecretFile = join(options.data, "peer-secret");
  const alone = has(forServer, "--auto-upgrade") ? [] : ["--auto-upgrade"];
  const extra = ["--peer-secret-file", peerSecretFile, ...alone, ...shared, ...forServer];
  const nodes = members.map((member) => planNode(member, members, options.data, extra, sources));
  return { dataDirectory: options.data, peerSecretFile, members: formatCluster(members), nodes };
}

/** Returns the previous members of the data directory, if the options do not name any. */
function membersBefore(
  { data, nodes, basePort }: DevOptions,
  { readFile }: OptionSources,
): readonly MemberAddresses[] | undefined {
  if (nodes !== undefined || basePort !== undefined) return undefined;
  try {
    return parseCluster(readFile(join(data, MEMBERS_FILE)));
  } catch {
    // The directory is new, or from an earlier version.
    return undefined;
  }
}

function addressesOf(id: number, basePort: number | undefined): MemberAddresses {
  if (basePort === undefined) return defaultAddresses(id);
  const clientPort = basePort + id;
  const peerPort = clientPort + PEER_PORTS_ABOVE;
  return { id, peer: `127.0.0.1:${peerPort}`, client: `127.0.0.1:${clientPort}` };
}

interface Ports {
  /** For the default client ports, which begin with 8001. */
  readonly base: number;
  /** For others: the difference to the client port. */
  readonly above: number;
}

const REDIS_PORTS: Ports = { base: 63_790, above: REDIS_PORTS_ABOVE };
const ETCD_PORTS: Ports = { base: 23_790, above: ETCD_PORTS_ABOVE };
/** Real Sentinels on the same machine usually have 26379 and the next ports. */
const SENTINEL_PORTS: Ports = { base: 26_390, above: SENTINEL_PORTS_ABOVE };
const PORT_MAX = 65_535;

/** The address for clients of another protocol: 63791 and 23791 for client port 8001. */
function addressBeside({ id, client }: MemberAddresses, { base, above }: Ports): string {
  const address = parseHostPort(client) ?? { host: "127.0.0.1", port: 0 };
  const isDefault = client === defaultAddresses(id).client;
  const port = isDefault ? base + id : address.port + above;
  return formatHostPort({ ...address, port: port > PORT_MAX ? 0 : port });
}

function planNode(
  member: MemberAddresses,
  members: readonly MemberAddresses[],
  dataDirectory: string,
  extra: readonly string[],
  sources: OptionSources,
): PlannedNode {
  const name = `node${member.id}`;
  const hasRedis = has(extra, "--redis-listen");
  const hasEtcd = has(extra, "--etcd-listen");
  const hasSentinel = has(extra, "--sentinel-listen");
  const flags = [
    "--id",
    String(member.id),
    "--cluster",
    formatCluster(members),
    "--data",
    join(dataDirectory, name),
    "--listen",
    member.client,
    "--peer-listen",
    member.peer,
    ...(hasRedis ? [] : ["--redis-listen", addressBeside(member, REDIS_PORTS)]),
    ...(hasEtcd ? [] : ["--etcd-listen", addressBeside(member, ETCD_PORTS)]),
    ...(hasSentinel ? [] : ["--sentinel-listen", addressBeside(member, SENTINEL_PORTS)]),
    ...extra,
  ];
  const config = loadServerConfig({ ...sources, args: flags });
  // A node writes to a pipe here, but people read the output.
  const format = config.logFormat === "auto" ? ["--log-format", "text"] : [];
  const hasOwnFormat = has(flags, "--log-format");
  return {
    name,
    client: config.listen,
    peer: config.peerListen,
    redis: config.redisListen,
    etcd: config.etcdListen,
    sentinel: hasSentinel ? undefined : config.sentinelListen,
    data: config.data,
    clusterId: config.clusterId,
    restore: config.restore,
    restoreClock: config.restoreClock,
    args: ["server", ...flags, ...(hasOwnFormat ? [] : format)],
  };
}

export function withoutSentinel(node: PlannedNode): PlannedNode {
  const args = node.args.toSpliced(node.args.indexOf("--sentinel-listen"), 2);
  return { ...node, sentinel: undefined, args };
}

function has(flags: readonly string[], name: string): boolean {
  return flags.some((flag) => flag.split("=")[0] === name);
}

/** Returns the address at which a client on this machine can reach a listener. */
export function dialAddress(address: HostPort): string {
  if (address.host === "0.0.0.0") return formatHostPort({ ...address, host: "127.0.0.1" });
  if (address.host === "::") return formatHostPort({ ...address, host: "::1" });
  return formatHostPort(address);
}
