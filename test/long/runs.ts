/** The long runs by name. package.json also has a script for the most common ones. */
import { columns, type Startable, unknown } from "../../loadtest/options.ts";

type Load = () => Promise<{ readonly RUN: Startable }>;

const RUNS = {
  kill: () => import("../real/runs/kill.ts"),
  power: () => import("../real/runs/power.ts"),
  chaos: () => import("../real/runs/chaos.ts"),
  grow: () => import("../real/runs/grow.ts"),
  losses: () => import("../real/runs/losses.ts"),
  slowness: () => import("../real/runs/slowness.ts"),
  busy: () => import("../real/runs/busy.ts"),
  bystanders: () => import("../real/runs/bystanders.ts"),
  handover: () => import("../real/runs/handover.ts"),
  watching: () => import("../real/runs/watching.ts"),
  repair: () => import("../real/runs/repair.ts"),
  drills: () => import("../real/runs/drills.ts"),
  options: () => import("../real/runs/options.ts"),
  abuse: () => import("../real/runs/abuse.ts"),
  fuzz: () => import("../real/runs/fuzz.ts"),
  "http-answers": () => import("../real/runs/http-answers.ts"),
  "http-cpu": () => import("../real/runs/http-cpu.ts"),
  redis: () => import("../real/runs/redis.ts"),
  large: () => import("../real/runs/large.ts"),
  edits: () => import("../real/runs/edits.ts"),
  "field-expiry": () => import("../real/runs/field-expiry.ts"),
  steady: () => import("../real/runs/steady.ts"),
  "stopped-upgrade": () => import("../real/runs/stopped-upgrade.ts"),
  upgrade: () => import("../real/runs/upgrade.ts"),
  "whole-values": () => import("../real/runs/whole-values.ts"),
  queues: () => import("../real/runs/queues.ts"),
  "one-attempt": () => import("../real/runs/one-attempt.ts"),
  "celery-failover": () => import("../real/runs/libraries-failover/celery.ts"),
  "libraries-failover": () => import("../real/runs/libraries-failover.ts"),
  cache: () => import("../real/runs/cache.ts"),
  jobs: () => import("../real/runs/jobs.ts"),
  schedules: () => import("../real/runs/schedules.ts"),
  work: () => import("../real/runs/work.ts"),
  etcd: () => import("../real/runs/etcd.ts"),
  "etcd-large": () => import("../real/runs/etcd-large.ts"),
  clientv3: () => import("../real/runs/clientv3.ts"),
  moving: () => import("../real/runs/moving.ts"),
  kubernetes: () => import("../real/runs/kubernetes.ts"),
  helm: () => import("../real/runs/helm.ts"),
  patroni: () => import("../real/runs/patroni.ts"),
  bulk: () => import("../real/runs/bulk.ts"),
  crowd: () => import("../real/runs/crowd.ts"),
  onlookers: () => import("../real/runs/onlookers.ts"),
  sizes: () => import("../real/runs/sizes.ts"),
  memory: () => import("../real/runs/memory.ts"),
  regions: () => import("../real/runs/regions.ts"),
  simulate: () => import("../virtual/simulation/run.ts"),
  soak: () => import("../virtual/simulation/soak/soak.ts"),
  discovery: () => import("../virtual/discovery/run.ts"),
  lab: () => import("../virtual/lab/run.ts"),
  model: () => import("../judges/model/run.ts"),
  traces: () => import("../judges/trace/run.ts"),
  planted: () => import("../meta/planted/run.ts"),
} as const satisfies Readonly<Record<string, Load>>;

const ABOUT: Readonly<Record<keyof typeof RUNS, string>> = {
  kill: "kill -9 on real processes under load, every write accounted for",
  power: "power cuts in a virtual machine, also under systemd and Docker",
  chaos: "frozen nodes, bad networks and full disks, too; every answer checked",
  grow: "all that operators do, under load: the second half of chaos",
  losses: "the leader is lost, by cut links, too: time to the next write",
  slowness: "slow disks, CPUs and links, at the leader and at all nodes, beside etcd",
  busy: "restarts, a new member, backups and overload while clients write, beside etcd",
  bystanders: "what loads do to other clients, beside an earlier release",
  handover: "how long clients wait when leadership is handed over",
  watching: "watchers while nodes are killed: nothing missing, nothing twice",
  repair: "random damage to the disks of real nodes; nothing may be lost",
  drills: "incidents, and the remedies of the manual as written: no unannounced loss",
  options: "each option and setting is withheld from real nodes: its test has to fail",
  abuse: "clients that ask for too much; nobody else may notice",
  fuzz: "hostile and half-right bytes for all ports of a real cluster",
  "http-answers": "random HTTP requests for two builds: each answer has to be the same",
  "http-cpu": "CPU time of an HTTP request with and without the fast path",
  redis: "random commands for a redis-server and for us: each reply has to be the same",
  large: "commands of 50,000 elements beside a redis-server, and job queues with a backlog",
  edits: "the CPU time of SETBIT and similar commands on 1 kB and on 30 MiB",
  "field-expiry": "a million fields expire at once, beside a million keys: no election",
  steady: "long work all the time: no election, and a lost leader is replaced at once",
  "stopped-upgrade": "an older cluster: one node upgraded by mistake, then all but one at once",
  upgrade: "a rolling upgrade from the last release, under writes with retries",
  "whole-values": "large values on all protocols, with slow readers and kills: every byte checked",
  queues: "a job queue of Redis while nodes are killed: each job has to be done",
  "one-attempt": "BullMQ at a surviving node while leaders die and hang: no job may fail",
  "celery-failover": "callers of Celery wait for results while a node fails",
  "libraries-failover": "Redis libraries lose their node, beside Redis with Sentinel",
  cache: "a quota that evicts: hit ratio beside Redis, and the rate of SET when it is full",
  jobs: "a queue over HTTP while leaders are killed: no job lost, none added twice",
  schedules: "a recurring job while its processes and leaders are killed: one job for each date",
  work: "queue.work while leaders are killed: each job acknowledged once, or a dead letter",
  etcd: "random calls for an etcd and for us: answers, errors and watches have to be the same",
  "etcd-large": "deletes, leases, transactions and watches of 100,000 keys, beside an etcd",
  clientv3: "Go services with locks, elections and transactions while leaders are killed",
  moving: "a Redis with a million keys of all types moves here and back: no difference",
  kubernetes: "Kubernetes on three nodes, each killed once: no change missing in any watch",
  helm: "the chart on a real API server: install, scale, lose a disk, upgrade, restore",
  patroni: "PostgreSQL fails over while the leader of its store dies, too",
  bulk: "a million keys in and out; what others' writes notice of it",
  crowd: "10,000 watchers on one node, and 100,000 calls at once: all served, in little memory",
  onlookers: "open dashboards: what they take of a node",
  sizes: "the memory and disk of a node for keys, elements and writes",
  memory: "every request at its largest size: no node of 512 MiB may end or pass its memory",
  regions: "nodes that are far apart: times of writes, reads and elections",
  simulate: "whole replicas on simulated clocks, networks and disks",
  soak: "the simulator on several cores, for as long as you like",
  discovery: "simulated pods with --discover: wiped, doubled, cut off, grown and shrunk",
  lab: "the tests of MIT's 6.5840 lab, in virtual time or on real processes",
  model: "the core alone, every order of events in small groups",
  traces: "what cores did in simulations, held against Raft as the paper has it",
  planted: "known bugs of other stores, planted and to be found",
};

export const NAMES: readonly string[] = Object.keys(RUNS);

const LIST = `npm run long -- NAME [options]

${columns(Object.entries(ABOUT))}

npm run long -- NAME --help lists the options of one.
chaos, lab, planted and soak also start with "npm run NAME --".`;

/** Resolves with the exit code. */
export async function startRun([name, ...args]: readonly string[]): Promise<number> {
  if (name === undefined || name === "--help" || name === "-h") {
    console.log(LIST);
    return 0;
  }
  if (!isRun(name)) {
    console.error(`${unknown("run", name, NAMES)}\n\n${LIST}`);
    return 2;
  }
  const { RUN } = await RUNS[name]();
  return await RUN.start({ command: `npm run long -- ${name}`, about: ABOUT[name] }, args);
}

function isRun(name: string): name is keyof typeof RUNS {
  return Object.hasOwn(RUNS, name);
}
