/**
 * All metrics of a node, with their names, descriptions and sources. A test compares
 * docs/monitoring.md with this list.
 *
 * The number of values of a label never depends on the number of keys or clients.
 */

import { isWarned } from "../../kv/index.ts";
import { wallTimeMs } from "../../platform/clock.ts";
import { STEP_DOWNS } from "../../platform/step-downs.ts";
import { OVERLOADS } from "../../replica/outcome.ts";
import { CACHE_FIGURES } from "./cache.ts";
import type { Meter } from "./meters.ts";
import { PROCESS_FIGURES } from "./process-figures.ts";
import { QUEUE_FIGURES } from "./queue-figures.ts";
import type { Figure, Labels, Sources } from "./sources.ts";

const ROLES = ["follower", "pre-candidate", "candidate", "leader", "learner"] as const;
const STATES = ["running", "recovering", "repairing", "disputed", "fenced", "survivor"] as const;
const CLASSES = ["1xx", "2xx", "3xx", "4xx", "5xx"] as const;

const REQUESTS: readonly Figure[] = [
  {
    name: "raft_kv_commands_total",
    type: "counter",
    help: "Answered requests by protocol and command.",
    read: ({ meters }) =>
      used(meters.of()).map(({ protocol, command, count }) => [{ protocol, command }, count]),
  },
  {
    name: "raft_kv_command_duration_seconds",
    type: "histogram",
    help: "Time until the response, by protocol and command; without requests that wait, such as watches and BLPOP.",
    read: ({ meters }) =>
      used(meters.of()).map(({ protocol, command, seconds }) => [{ protocol, command }, seconds]),
  },
  {
    name: "raft_kv_command_errors_total",
    type: "counter",
    help: "Failed requests by protocol, command and kind of error.",
    read: ({ meters }) =>
      meters
        .of()
        .flatMap(({ protocol, command, failures }) =>
          [...failures].map(([error, count]): [Labels, number] => [
            { protocol, command, error },
            count,
          ]),
        ),
  },
  {
    name: "raft_kv_requests_total",
    type: "counter",
    help: "HTTP responses by route, method and status class.",
    read: ({ meters }) =>
      meters.of("http").flatMap((meter) =>
        CLASSES.flatMap((status, at): [Labels, number][] => {
          const count = meter.byClass[at + 1] ?? 0;
          return count === 0 ? [] : [[{ ...routeLabels(meter), status }, count]];
        }),
      ),
  },
  {
    name: "raft_kv_request_duration_seconds",
    type: "histogram",
    help: "Duration of HTTP requests, from the headers to the response.",
    read: ({ meters }) =>
      meters
        .of("http")
        .filter(({ seconds }) => seconds.count > 0)
        .map((meter) => [routeLabels(meter), meter.seconds]),
  },
  {
    name: "raft_kv_redis_commands_total",
    type: "counter",
    help: "Commands of Redis clients by name.",
    read: ({ meters }) =>
      used(meters.of("redis")).map(({ command, count }) => [{ command }, count]),
  },
  {
    name: "raft_kv_etcd_calls_total",
    type: "counter",
    help: "Calls of etcd clients by method.",
    read: ({ meters }) =>
      meters.of("etcd").map(({ command, count }) => [{ method: command }, count]),
  },
  {
    name: "raft_kv_audit_lines_dropped_total",
    type: "counter",
    help: "Lines that could not be written to the audit log; only with --audit-log.",
    read: ({ audit }) => audit?.dropped,
  },
  {
    name: "raft_kv_connections",
    type: "gauge",
    help: "Open client connections by protocol.",
    read: ({ connections }) =>
      Object.entries(connections()).map(([protocol, count]) => [{ protocol }, count]),
  },
  {
    name: "raft_kv_writes_overloaded_total",
    type: "counter",
    help: "Writes that this node has refused as overloaded, by cause.",
    read: ({ gateway }) => {
      const { overloads = {} } = gateway.status();
      return OVERLOADS.map((cause) => [{ cause }, overloads[cause] ?? 0]);
    },
  },
  {
    name: "raft_kv_writes_waiting",
    type: "gauge",
    help: "Writes that wait at this node because too many are under way.",
    read: (_sources, { waitingWrites = 0 }) => waitingWrites,
  },
  {
    name: "raft_kv_saturated_seconds_total",
    type: "counter",
    help: "Time in which the writes at this node waited for each other.",
    read: (_sources, { saturatedMs = 0 }) => saturatedMs / 1000,
  },
  {
    name: "raft_kv_clients_refused_total",
    type: "counter",
    help: "Connections and watches that a limit of a port has turned away, by protocol.",
    read: ({ refusals }) =>
      Object.entries(refusals).map(([protocol, count]) => [{ protocol }, count]),
  },
  {
    name: "raft_kv_watches",
    type: "gauge",
    help: "Open watches.",
    read: ({ watches }) => watches(),
  },
];

const CONSENSUS: readonly Figure[] = [
  {
    name: "raft_kv_info",
    type: "gauge",
    help: "Always 1; the labels identify the node.",
    read: ({ version }, { nodeId, clusterId }) => [
      [{ version, node: String(nodeId), cluster: clusterId }, 1],
    ],
  },
  {
    name: "raft_kv_ready",
    type: "gauge",
    help: "1 while the node can commit writes, and does not lag.",
    read: ({ gateway }) => Number(gateway.isReady()),
  },
  {
    name: "raft_kv_role",
    type: "gauge",
    help: "1 for the current role of the node.",
    read: (_sources, { role }) => ROLES.map((each) => [{ role: each }, Number(each === role)]),
  },
  {
    name: "raft_kv_state",
    type: "gauge",
    help: "1 for the current state of the node; any state but running needs attention.",
    read: (_sources, { state }) => STATES.map((each) => [{ state: each }, Number(each === state)]),
  },
  {
    name: "raft_kv_term",
    type: "gauge",
    help: "The term; it increases with each election.",
    read: (_sources, { term }) => term,
  },
  {
    name: "raft_kv_step_downs_total",
    type: "counter",
    help: "How often a leadership of this node has ended, by reason.",
    read: ({ stepDowns }) =>
      Object.keys(STEP_DOWNS).map((reason) => [{ reason }, stepDowns.get(reason) ?? 0]),
  },
  {
    name: "raft_kv_has_leader",
    type: "gauge",
    help: "1 while the node knows a leader.",
    read: (_sources, { leaderId }) => Number(leaderId !== 0),
  },
  {
    name: "raft_kv_election_timeout_seconds",
    type: "gauge",
    help: "The election timeout (--election-timeout-ms).",
    read: ({ electionTimeoutMs }) => electionTimeoutMs / 1000,
  },
  {
    name: "raft_kv_commit_index",
    type: "gauge",
    help: "The last log entry known to be committed.",
    read: (_sources, { commitIndex }) => commitIndex,
  },
  {
    name: "raft_kv_applied_index",
    type: "gauge",
    help: "The last log entry applied on this node.",
    read: (_sources, { lastApplied }) => lastApplied,
  },
  {
    name: "raft_kv_lag_seconds",
    type: "gauge",
    help: "How long a linearizable read would wait for this node to catch up; 0 on a ready leader.",
    read: (_sources, { lagMs = 0 }) => lagMs / 1000,
  },
  {
    name: "raft_kv_lagging",
    type: "gauge",
    help: "1 while the node is not ready because it lags behind the others.",
    read: (_sources, { isLagging = false }) => Number(isLagging),
  },
  {
    name: "raft_kv_peer_lag_entries",
    type: "gauge",
    help: "Log entries that each other member lacks; only on the leader.",
    read: (_sources, { progress, lastLogIndex }) =>
      progress.map(({ id, matchIndex }) => [{ peer: String(id) }, lastLogIndex - matchIndex]),
  },
  {
    name: "raft_kv_peer_heard",
    type: "gauge",
    help: "1 for each other member that answers; only on the leader.",
    read: (_sources, { progress }) =>
      progress.map(({ id, active }) => [{ peer: String(id) }, Number(active)]),
  },
  {
    name: "raft_kv_peer_clock_ahead_seconds",
    type: "gauge",
    help: "How far the clock of each member is ahead of the leader's; only on the leader.",
    read: (sources) =>
      leadersView(sources)?.members.flatMap(({ id, clockAheadMs }): [Labels, number][] =>
        clockAheadMs === null ? [] : [[{ peer: String(id) }, clockAheadMs / 1000]],
      ),
  },
  {
    name: "raft_kv_cluster_writable",
    type: "gauge",
    help: "1 while the leader can commit, and a majority of the voters are usable; only on the leader.",
    read: (sources) => {
      const view = leadersView(sources);
      return view && Number(view.verdict.obstacle === null);
    },
  },
];

const STORAGE: readonly Figure[] = [
  {
    name: "raft_kv_flush_duration_seconds",
    type: "histogram",
    help: "Time until a write to the log was durable.",
    read: ({ flushes }) => [[{}, flushes]],
  },
  {
    name: "raft_kv_log_written_bytes_total",
    type: "counter",
    help: "Bytes written to the log.",
    read: (_sources, { storage }) => storage.bytesWritten,
  },
  {
    name: "raft_kv_log_bytes",
    type: "gauge",
    help: "Size of the log on disk.",
    read: (_sources, { storage }) => storage.logBytes,
  },
  {
    name: "raft_kv_snapshot_bytes",
    type: "gauge",
    help: "Size of the newest snapshot.",
    read: (_sources, { storage }) => storage.snapshotBytes,
  },
  {
    name: "raft_kv_snapshot_index",
    type: "gauge",
    help: "The last log entry in the newest snapshot.",
    read: (_sources, { snapshotIndex }) => snapshotIndex,
  },
  {
    name: "raft_kv_disk_free_bytes",
    type: "gauge",
    help: "Free space on the disk with the data directory.",
    read: ({ surroundings }) => surroundings.disk?.freeBytes,
  },
  {
    name: "raft_kv_disk_bytes",
    type: "gauge",
    help: "Total space on the disk with the data directory.",
    read: ({ surroundings }) => surroundings.disk?.bytes,
  },
  {
    name: "raft_kv_certificate_left_seconds",
    type: "gauge",
    help: "Time until the certificate of the client ports expires; absent without TLS.",
    read: ({ certificateEndsAt }) => {
      const endsAt = certificateEndsAt();
      return endsAt === undefined ? undefined : Math.floor((endsAt - wallTimeMs()) / 1_000);
    },
  },
  {
    name: "raft_kv_authority_left_seconds",
    type: "gauge",
    help: "Time until the first CA expires in the file of each option: tls-cert and tls-client-ca.",
    read: ({ certificateStatus }) =>
      certificateStatus()?.authorities.map(
        ({ option, endsAt }) => [{ option }, Math.floor((endsAt - wallTimeMs()) / 1_000)] as const,
      ),
  },
];

const STATE: readonly Figure[] = [
  {
    name: "raft_kv_revision",
    type: "gauge",
    help: "The revision of the store; it increases with each change.",
    read: (_sources, { revision }) => revision,
  },
  {
    name: "raft_kv_keys",
    type: "gauge",
    help: "Number of keys.",
    read: (_sources, { holdings }) => holdings?.keys,
  },
  {
    name: "raft_kv_state_bytes",
    type: "gauge",
    help: "Size of the state, as counted against its limit.",
    read: (_sources, { holdings }) => holdings?.stateBytes,
  },
  {
    name: "raft_kv_state_limit_bytes",
    type: "gauge",
    help: "Limit on the state (--state-bytes-max); beyond it writes get 507.",
    read: (_sources, { holdings }) => holdings?.stateBytesMax,
  },
  {
    name: "raft_kv_quotas_warned",
    type: "gauge",
    help: "Quotas whose warning limit is exceeded; nothing is refused.",
    read: ({ gateway }) => gateway.reader.quotas.filter(isWarned).length,
  },
  {
    name: "raft_kv_history_fullness",
    type: "gauge",
    help: "Used part of the limit on history that is kept until a client compacts it; 0 to 1.",
    read: ({ gateway }) => gateway.reader.historyFullness,
  },
  {
    name: "raft_kv_limit_fullness",
    type: "gauge",
    help: "Used part of each limit that fills up slowly, such as leases and groups; exact from 0.8 on.",
    read: ({ gateway }) =>
      gateway.reader.limitUses().map(({ limit, used, most }) => [{ limit }, used / most]),
  },
  {
    name: "raft_kv_backups_missed",
    type: "gauge",
    help: "Backup schedules whose last backup failed or is late, or whose journal keeps failing.",
    read: ({ cluster }) => cluster?.findings.filter(({ code }) => code === "backup").length ?? 0,
  },
  {
    name: "raft_kv_store_memory_bytes",
    type: "gauge",
    help: "Memory used by keys and values, including history.",
    read: (_sources, { holdings }) => holdings?.memoryBytes,
  },
  {
    name: "raft_kv_leases",
    type: "gauge",
    help: "Number of leases.",
    read: (_sources, { holdings }) => holdings?.leases,
  },
  {
    name: "raft_kv_locks",
    type: "gauge",
    help: "Number of held locks.",
    read: (_sources, { holdings }) => holdings?.locks,
  },
  {
    name: "raft_kv_sessions",
    type: "gauge",
    help: "Number of open sessions.",
    read: (_sources, { holdings }) => holdings?.sessions,
  },
];

export const FIGURES: readonly Figure[] = [
  ...REQUESTS,
  ...CONSENSUS,
  ...STORAGE,
  ...STATE,
  ...CACHE_FIGURES,
  ...QUEUE_FIGURES,
  ...PROCESS_FIGURES,
];

/** A follower that is cut off must raise no alert about a cluster that works. */
function leadersView({ cluster }: Sources): Sources["cluster"] {
  return cluster?.leaderId === cluster?.nodeId ? cluster : undefined;
}

function used(meters: readonly Meter[]): readonly Meter[] {
  return meters.filter(({ count }) => count > 0);
}

/** A command of HTTP is its method and its route. */
function routeLabels({ command }: Meter): Labels {
  const [method = "", route = ""] = command.split(" ");
  return { route, method };
}
