/**
 * Counts what a write costs a leader and a follower when one client sends one after another.
 * Nothing is shared then, so the cost is that of turns, sockets and wake-ups, which only real
 * processes have. Timers add a little to each count, and much on a busy machine.
 */
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { dirname, join } from "node:path";
import { text } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { Clients } from "../../loadtest/comparison/clients.ts";
import type { Load } from "../../loadtest/loads/load.ts";
import { createCluster } from "../../loadtest/processes/cluster.ts";
import { whyNoProgram } from "../../loadtest/processes/needs.ts";
import type { ServiceProcess } from "../../loadtest/processes/service-process.ts";
import { startEtcd } from "../../loadtest/systems/peers.ts";
import { type Places, type System, systemOf, whyMissing } from "../../loadtest/systems/systems.ts";
import {
  type Called,
  calledIn,
  totalOf,
  UNOPTIMIZED,
  withBundle,
  withReadableCommand,
} from "./counter.ts";

const SERVER = fileURLToPath(new URL("../../dist/bin/raft-kv.cjs", import.meta.url));
const REQUESTS = 1_000;
/** Only decides how long the client may take. */
const RATE = 50;
const LOAD: Load = {
  via: "grpc",
  operation: "transaction",
  connections: 1,
  pipeline: 1,
  valueBytes: 3,
  keys: 1_000,
};
/** The kernel's tracepoints, and what they count. */
const EVENTS = {
  "sock:sock_send_length": "socket writes",
  "raw_syscalls:sys_enter": "system calls",
  "sched:sched_switch": "context switches",
} as const;
const ROLES = ["leader", "follower"] as const;

type Show = (functions: readonly Called[]) => void;

/** Returns what the machine lacks, for `refuseIfMissing`. */
export function whyNotOneClient(etcd: string | undefined): readonly (string | undefined)[] {
  return [whyNoProgram("perf") ?? whyNoTracing(), new Clients({ etcd }).whyMissing(LOAD)];
}

function whyNoTracing(): string | undefined {
  const args = ["stat", "-e", Object.keys(EVENTS).join(), process.execPath, "--version"];
  if (spawnSync("perf", args).status === 0) return undefined;
  return "perf cannot count the kernel's tracepoints (run it as root, with tracefs mounted)";
}

export async function countOneClient(places: Omit<Places, "store">, show: Show): Promise<void> {
  const clients = new Clients(places);
  console.log("one-client: for each transaction");
  const builds = { "raft-kv": SERVER, "other build": places.build };
  for (const [name, script] of Object.entries(builds)) {
    if (script === undefined) continue;
    await countEvents(name, clients, systemOf(await startCluster(script)));
    const countIn = (counted: string): Promise<void> =>
      withBundle("probe", (probe) => countCalls(name, clients, { script: counted, probe }, show));
    await (script === SERVER ? withReadableCommand(countIn) : countIn(script));
  }
  const noEtcd = whyMissing({ kind: "etcd" }, { ...places, store: undefined });
  if (noEtcd === undefined) await countEvents("etcd", clients, await startEtcd(places.etcd));
  else console.log(`NOT MEASURED: ${noEtcd}`);
}

async function startCluster(script: string, nodeFlags: readonly string[] = []) {
  const cluster = await createCluster({ script, nodes: 3, etcd: true, nodeFlags });
  cluster.startAll();
  await cluster.settled();
  return cluster;
}

async function send(clients: Clients, system: System): Promise<void> {
  const address = await system.address("grpc");
  const shot = { load: LOAD, address, seconds: REQUESTS / RATE, requestsPerSecond: RATE, seed: 1 };
  const { failed } = await clients.fire(shot);
  if (failed > 0) throw new Error(`${failed} requests failed`);
}

async function countEvents(name: string, clients: Clients, system: System): Promise<void> {
  try {
    await send(clients, system);
    const traces = await Promise.all(system.pids().map(trace));
    await send(clients, system);
    const nodes = await Promise.all(traces.map((end) => end()));
    // The leader writes most.
    nodes.sort(([a = 0], [b = 0]) => b - a);
    for (const [at, role] of ROLES.entries()) {
      const figures = Object.values(EVENTS).map((what, event) => {
        return `${((nodes[at]?.[event] ?? 0) / REQUESTS).toFixed(1)} ${what}`;
      });
      console.log(`${name}, ${role}: ${figures.join(", ")}`);
    }
  } finally {
    system.end();
  }
}

/** Begins to count the events of a process. The returned function ends that, and has the counts. */
async function trace(pid: number): Promise<() => Promise<readonly number[]>> {
  const events = Object.keys(EVENTS);
  // perf counts for as long as its command runs, which is until its input ends.
  const args = ["stat", "-x,", "-e", events.join(), "-p", `${pid}`, "sh", "-c", "echo; cat"];
  const perf = spawn("perf", args);
  const report = text(perf.stderr);
  await Promise.race([once(perf.stdout, "data"), report]);
  return async () => {
    perf.stdin.end();
    const lines = (await report).split("\n");
    return events.map((event) => {
      const count = Number.parseInt(lines.find((line) => line.includes(`,${event},`)) ?? "", 10);
      if (Number.isNaN(count)) throw new Error(`perf did not count ${event}:\n${lines.join("\n")}`);
      return count;
    });
  };
}

/** Needs nodes of its own, since counting slows them down. */
async function countCalls(
  name: string,
  clients: Clients,
  { script, probe }: { readonly script: string; readonly probe: string },
  show: Show,
): Promise<void> {
  const cluster = await startCluster(script, [...UNOPTIMIZED, "--require", probe]);
  try {
    const { nodeId } = await cluster.leader();
    const nodes = [nodeId, (nodeId % 3) + 1].map((id) => cluster.process(id));
    await Promise.all(nodes.map(coverageOf));
    await send(clients, systemOf(cluster));
    const bundle = join(dirname(script), "server-process.cjs");
    for (const [at, coverage] of (await Promise.all(nodes.map(coverageOf))).entries()) {
      const functions = calledIn(bundle, JSON.parse(coverage), REQUESTS);
      console.log(`${name}, ${ROLES[at]}: ${totalOf(functions)} calls`);
      show(functions);
    }
  } finally {
    cluster.dispose();
  }
}

function coverageOf(node: ServiceProcess): Promise<string> {
  return new Promise((resolve, reject) => {
    node.onMessage((message) => resolve(String(message)));
    void node.exited.then(() => reject(new Error(`a node has ended:\n${node.lastWords()}`)));
    node.send({});
  });
}
