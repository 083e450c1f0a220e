/** The reply to INFO: the fields that tools expect, as far as they are true for this node. */
import type { EvictionPolicy } from "../../../../clients/contract.ts";
import { DATABASES, keyIn } from "../../../kv/index.ts";
import type { Gateway } from "../../gateway.ts";
import { type Meter, policyOf } from "../../insight/index.ts";
import { REDIS_VERSION } from "../version.ts";
import {
  clientFigures,
  type Figures,
  inMebibytes,
  memoryFigures,
  type Section,
  serverFigures,
  statsFigures,
} from "./info-figures.ts";

export interface ServerFacts extends Figures {
  /** The version of this software. */
  readonly version: string;
  readonly redisVersion: string;
  readonly clients: number;
  readonly clientsMax: number;
  /** The number of clients that wait for elements or entries. */
  readonly blocked: number;
  /** Since the node started. */
  readonly connections: number;
  readonly meters: readonly Meter[];
  readonly hits: number;
  readonly misses: number;
}

interface Databases {
  readonly isVisible: (database: number) => boolean;
  readonly selected: number;
}

const SOFTWARE = { redis_version: REDIS_VERSION, server_name: "raft-kv", redis_mode: "standalone" };
const ALL = new Set(["", "all", "default", "everything"]);

/** `wanted` are names of sections in lower case; all sections if it is empty. */
export function infoText(
  gateway: Gateway,
  facts: ServerFacts,
  wanted: readonly string[],
  { isVisible, selected }: Databases,
): string {
  const keyspace = keyspaceOf(gateway, DATABASES.filter(isVisible));
  // As in Redis, this long section is not among the default ones.
  const isAsked = wanted.some((name) => ["all", "everything", "commandstats"].includes(name));
  const more = isAsked ? { commandstats: Object.fromEntries(facts.meters.map(statsOf)) } : {};
  return textOf({ ...sectionsOf(gateway, facts, selected), ...more, keyspace }, wanted);
}

/** A script runs on the leader, whichever node was asked, so it learns what holds for all nodes. */
export function scriptInfoText(wanted: readonly string[]): string {
  return textOf({ server: SOFTWARE, replication: { role: "master" } }, wanted);
}

/** `own` are the fields of the section `server` that differ between nodes. */
export function sentinelInfoText(
  own: Section,
  sentinel: Section,
  wanted: readonly string[],
): string {
  return textOf({ server: { ...SOFTWARE, redis_mode: "sentinel", ...own }, sentinel }, wanted);
}

function textOf(all: Readonly<Record<string, Section>>, wanted: readonly string[]): string {
  const sections = Object.entries(all).filter(
    ([name]) => wanted.length === 0 || wanted.some((one) => ALL.has(one) || one === name),
  );
  const texts = sections.map(([name, fields]) => {
    const lines = Object.entries(fields).map(([field, value]) => `${field}:${value}\r\n`);
    return `# ${name[0]?.toUpperCase()}${name.slice(1)}\r\n${lines.join("")}`;
  });
  return texts.join("\r\n");
}

export function runIdOf({
  clusterId,
  nodeId,
}: Pick<ReturnType<Gateway["status"]>, "clusterId" | "nodeId">): string {
  return `${clusterId}-${nodeId}`.padEnd(40, "0").slice(0, 40);
}

/** Returns the name of the nearest policy of Redis. */
export function policyName(policy: EvictionPolicy | undefined): string {
  return policy === undefined ? "noeviction" : `${policy}-lfu`;
}

/** Alerts compare `used_memory` with `maxmemory`, so it is what counts against that limit. */
function memoryOf(
  { holdings }: ReturnType<Gateway["status"]>,
  policy: EvictionPolicy | undefined,
): Section {
  const { stateBytes = 0, stateBytesPeak = 0, stateBytesMax = 0 } = holdings ?? {};
  return {
    used_memory: stateBytes,
    used_memory_human: inMebibytes(stateBytes),
    used_memory_dataset: stateBytes,
    used_memory_peak: stateBytesPeak,
    used_memory_peak_human: inMebibytes(stateBytesPeak),
    used_memory_peak_perc: `${(stateBytesPeak && (100 * stateBytes) / stateBytesPeak).toFixed(2)}%`,
    maxmemory: stateBytesMax,
    maxmemory_human: inMebibytes(stateBytesMax),
    maxmemory_policy: policyName(policy),
  };
}

function statsOf({ command, count, seconds, errors, failures }: Meter): readonly [string, string] {
  const usec = Math.round(seconds.sum * 1e6);
  const failed = failures.get("invalid") ?? 0;
  const times = `calls=${count},usec=${usec},usec_per_call=${(usec / count).toFixed(2)}`;
  return [
    `cmdstat_${command}`,
    `${times},rejected_calls=${errors - failed},failed_calls=${failed}`,
  ];
}

function sectionsOf(
  gateway: Gateway,
  facts: ServerFacts,
  selected: number,
): Readonly<Record<string, Section>> {
  const status = gateway.status();
  return {
    server: {
      ...SOFTWARE,
      redis_version: facts.redisVersion,
      raft_kv_version: facts.version,
      arch_bits: /64|s390x/u.test(process.arch) ? 64 : 32,
      process_id: process.pid,
      run_id: runIdOf(status),
      uptime_in_seconds: Math.floor(status.uptimeMs / 1_000),
      uptime_in_days: Math.floor(status.uptimeMs / 86_400_000),
      ...serverFigures(facts, gateway.clocks.wallTimeMs),
    },
    clients: {
      connected_clients: facts.clients,
      maxclients: facts.clientsMax,
      blocked_clients: facts.blocked,
      ...clientFigures(facts),
      cluster_connections: 0,
    },
    memory: {
      ...memoryOf(status, policyOf(gateway.reader.quotas, selected)),
      ...memoryFigures(facts),
    },
    persistence: { loading: status.caughtUp ? 0 : 1, aof_enabled: 1, rdb_bgsave_in_progress: 0 },
    stats: {
      total_connections_received: facts.connections,
      ...statsFigures(facts),
      expired_keys: gateway.reader.expiredCount,
      total_commands_processed: facts.meters.reduce((sum, { count }) => sum + count, 0),
      total_error_replies: facts.meters.reduce((sum, { errors }) => sum + errors, 0),
      keyspace_hits: facts.hits,
      keyspace_misses: facts.misses,
      evicted_keys: gateway.reader.cache.evictions,
    },
    // Every node accepts writes, so each is a master, and ROLE and SENTINEL list no replicas.
    replication: { role: "master", connected_slaves: 0 },
    cluster: { cluster_enabled: 0 },
    raft: {
      // Libraries put all sections into one table, where `role` says that writes are taken.
      raft_role: status.role,
      term: status.term,
      leader: status.leaderId,
      commit_index: status.commitIndex,
      applied_index: status.lastApplied,
      revision: status.revision,
    },
  };
}

function keyspaceOf(
  { reader: { withCollections } }: Gateway,
  databases: readonly number[],
): Section {
  const lines = databases.flatMap((database) => {
    const keys = withCollections.countKeys(keyIn(database, ""), undefined);
    const expires = withCollections.expiring.countIn(database);
    return keys === 0 ? [] : [[`db${database}`, `keys=${keys},expires=${expires},avg_ttl=0`]];
  });
  return Object.fromEntries(lines);
}
