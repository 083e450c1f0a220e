/**
 * The fields of INFO that describe the process and its traffic. Health pages index them without a
 * fallback. A field about a mechanism that raft-kv lacks is 0; one without a true value is absent.
 */
import { machine, release, totalmem, type } from "node:os";
import { heapUsage, residentBytes } from "../../../platform/process-memory.ts";
import { TextSet } from "../../../platform/text-map.ts";
import type { Names } from "../channels/names.ts";
import type { Session } from "../connection/session.ts";
import type { Traffic } from "../connection/traffic.ts";
import type { TrackingTable } from "../tracking/tracking-table.ts";

export type Section = Readonly<Record<string, string | number>>;

export interface Figures {
  /** The number of the Redis port; 0 without one. */
  readonly port: number;
  readonly traffic: Traffic;
  readonly lastSecond: ReturnType<Traffic["perSecond"]>;
  /** The number of scripts that this node has cached. */
  readonly scripts: number;
  /** The subscriptions at this node. */
  readonly channels: Pick<Names, "of">;
  readonly tracked: TrackingTable["counts"];
  readonly evictedScripts: number;
  readonly sessions: readonly Pick<Session, "subscriptions" | "tracking" | "transaction">[];
}

/** There are no functions, Redis replicas, append-only buffers or defragmentation. */
const NO_MEMORY = zeros(`number_of_functions number_of_libraries used_memory_vm_functions
  used_memory_functions mem_replication_backlog mem_total_replication_buffers mem_clients_slaves
  mem_cluster_links mem_aof_buffer active_defrag_running`);
/** There are no forks, migrations or threads for input and output, either. */
const NO_EVENTS = zeros(`total_net_repl_input_bytes total_net_repl_output_bytes
  instantaneous_input_repl_kbps instantaneous_output_repl_kbps sync_full sync_partial_ok
  sync_partial_err latest_fork_usec total_forks migrate_cached_sockets slave_expires_tracked_keys
  active_defrag_hits active_defrag_misses active_defrag_key_hits active_defrag_key_misses
  total_active_defrag_time current_active_defrag_time unexpected_error_replies
  io_threaded_reads_processed io_threaded_writes_processed reply_buffer_shrinks
  reply_buffer_expands`);

function zeros(names: string): Section {
  return Object.fromEntries(names.split(/\s+/u).map((name) => [name, 0]));
}

export function inMebibytes(bytes: number): string {
  return `${(bytes / 2 ** 20).toFixed(2)}M`;
}

export function serverFigures({ port }: Figures, wallTimeMs: number): Section {
  return {
    // Releases of Redis have these values, too.
    redis_git_sha1: "00000000",
    redis_git_dirty: 0,
    os: `${type()} ${release()} ${machine()}`,
    tcp_port: port,
    server_time_usec: Math.floor(wallTimeMs) * 1_000,
    executable: Buffer.from(process.execPath).toString("latin1"),
    io_threads_active: 0,
  };
}

export function clientFigures({ sessions }: Figures): Section {
  const watching = sessions.filter(({ transaction }) => transaction.isWatching);
  const watched = new TextSet(watching.flatMap(({ transaction }) => [...transaction.watchedKeys]));
  return {
    tracking_clients: sessions.filter(({ tracking }) => tracking !== undefined).length,
    pubsub_clients: sessions.filter(({ subscriptions }) => subscriptions.size > 0).length,
    watching_clients: watching.length,
    total_watched_keys: watched.size,
  };
}

/** As in Redis, fragmentation compares the resident memory with all that is allocated. */
export function memoryFigures({ scripts }: Figures): Section {
  const rss = residentBytes();
  const { heapUsed, external } = heapUsage();
  const allocated = heapUsed + external;
  return {
    used_memory_rss: rss,
    used_memory_rss_human: inMebibytes(rss),
    allocator_allocated: allocated,
    total_system_memory: totalmem(),
    total_system_memory_human: inMebibytes(totalmem()),
    number_of_cached_scripts: scripts,
    mem_fragmentation_ratio: (rss / allocated).toFixed(2),
    mem_fragmentation_bytes: rss - allocated,
    mem_allocator: "v8",
    ...NO_MEMORY,
  };
}

export function statsFigures(figures: Figures): Section {
  const { traffic, lastSecond, channels, tracked } = figures;
  return {
    instantaneous_ops_per_sec: lastSecond.commands,
    total_net_input_bytes: traffic.inputBytes,
    total_net_output_bytes: traffic.outputBytes,
    instantaneous_input_kbps: (lastSecond.inputBytes / 1_024).toFixed(2),
    instantaneous_output_kbps: (lastSecond.outputBytes / 1_024).toFixed(2),
    rejected_connections: traffic.rejectedConnections,
    evicted_clients: traffic.cutOffConnections,
    evicted_scripts: figures.evictedScripts,
    pubsub_channels: channels.of("channel").size,
    pubsub_patterns: channels.of("pattern").size,
    pubsubshard_channels: channels.of("shard").size,
    tracking_total_keys: tracked.keys,
    tracking_total_items: tracked.items,
    tracking_total_prefixes: tracked.prefixes,
    total_reads_processed: traffic.reads,
    total_writes_processed: traffic.writes,
    ...NO_EVENTS,
  };
}
