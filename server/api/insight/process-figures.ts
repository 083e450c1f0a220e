/** Metrics of the process, with the names that dashboards for Node.js expect. */
import { USES } from "../../platform/memory-account.ts";
import { heapUsage, residentBytes } from "../../platform/process-memory.ts";
import type { Figure } from "./sources.ts";

export const PROCESS_FIGURES: readonly Figure[] = [
  {
    name: "raft_kv_loop_delay_seconds",
    type: "histogram",
    help: "Delay of the event loop, measured by the replica's timers.",
    read: ({ pulse }) => [[{}, pulse.late]],
  },
  {
    name: "raft_kv_stalls_total",
    type: "counter",
    help: "How often the process was not scheduled for half an election timeout or longer.",
    read: ({ pulse }) => pulse.stalls,
  },
  {
    name: "nodejs_gc_duration_seconds",
    type: "histogram",
    help: "Pauses of the garbage collector by kind.",
    read: ({ pulse }) => [...pulse.collections].map(([kind, seconds]) => [{ kind }, seconds]),
  },
  {
    name: "process_cpu_seconds_total",
    type: "counter",
    help: "CPU time of the process.",
    read: () => {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1e6;
    },
  },
  {
    name: "process_start_time_seconds",
    type: "gauge",
    help: "Start time of the process, in seconds since 1970.",
    read: () => Math.round(performance.timeOrigin / 1000),
  },
  {
    name: "process_resident_memory_bytes",
    type: "gauge",
    help: "Memory of the process.",
    read: residentBytes,
  },
  {
    name: "nodejs_heap_size_used_bytes",
    type: "gauge",
    help: "Used part of the JavaScript heap.",
    read: () => heapUsage().heapUsed,
  },
  {
    name: "nodejs_external_memory_bytes",
    type: "gauge",
    help: "Memory outside the heap that JavaScript objects use, such as the store and buffers.",
    read: () => heapUsage().external,
  },
  {
    name: "raft_kv_client_memory_bytes",
    type: "gauge",
    help: "Memory that the node holds for clients, by use.",
    read: ({ memory }) => USES.map((use) => [{ use }, memory.bytesOf(use)] as const),
  },
  {
    name: "raft_kv_client_memory_limit_bytes",
    type: "gauge",
    help: "Memory for clients beyond which large requests wait or are refused.",
    read: ({ memory }) => memory.limits.bytes,
  },
  {
    name: "raft_kv_client_memory_shed_total",
    type: "counter",
    help: "Slow clients that were refused or disconnected to free their memory, by use.",
    read: ({ memory }) => USES.map((use) => [{ use }, memory.shedCountOf(use)] as const),
  },
  {
    name: "process_open_fds",
    type: "gauge",
    help: "Open files and connections.",
    read: ({ surroundings }) => surroundings.openFiles,
  },
  {
    name: "process_max_fds",
    type: "gauge",
    help: "Maximum number of open files and connections (ulimit -n).",
    read: ({ openFilesMax }) => openFilesMax,
  },
];
