/** Fixed work whose cost is counted. Time, disk and network are simulated, so each run is equal. */
import { createHash } from "node:crypto";
import { CLIENTS, type CountedCluster } from "./cluster.ts";
import { ADD_JOB, JOB_OPTIONS, NEXT_JOB } from "./job-queue.ts";

export interface Workload {
  /** What a count is for. */
  readonly unit: string;
  readonly unitsPerRound: number;
  readonly nodes: number;
  /** Whether the clients connect to a follower. */
  readonly isForwarded?: boolean;
  /** The rounds that warm up, and then as many that count: of calls, and of instructions. */
  readonly rounds: readonly [calls: number, instructions: number];
  readonly prepare?: (cluster: CountedCluster) => void;
  readonly round: (cluster: CountedCluster, round: number) => void | Promise<void>;
}

const KEYS = 1_000;
const VALUE = "a value of 24 characters";
const MEMBERS = 5_000;
const MOVE = `for _, job in ipairs(redis.call("ZRANGE", "due", 0, -1)) do
  redis.call("ZREM", "due", job) redis.call("LPUSH", "ready", job) end
  return redis.call("LLEN", "ready")`;

/** Returns one request for each client. The requests of all rounds are numbered. */
function each<Request>(round: number, request: (number: number) => Request): readonly Request[] {
  return Array.from({ length: CLIENTS }, (_, at) => request(round * CLIENTS + at));
}

function keyOf(number: number): string {
  return `key:${(number * 7_919) % KEYS}`;
}

function set(cluster: CountedCluster, round: number): void {
  cluster.redis(
    each(round, (n) => ["SET", keyOf(n), VALUE]),
    "+OK",
  );
}

function fill(cluster: CountedCluster): void {
  for (let round = 0; round < KEYS / CLIENTS; round += 1) set(cluster, round);
}

function setField(cluster: CountedCluster, round: number): void {
  cluster.redis(
    each(round, (n) => ["HSET", `hash:${n % 10}`, keyOf(n), VALUE]),
    ":",
  );
}

function callOf(script: string): (word: string) => readonly string[] {
  const sha = createHash("sha1").update(script).digest("hex");
  return (word) => ["EVALSHA", sha, "1", "queue:mail:", word, JOB_OPTIONS];
}

const addJob = callOf(ADD_JOB);
const nextJob = callOf(NEXT_JOB);
const PLAIN = { unit: "request", unitsPerRound: CLIENTS, nodes: 3, rounds: [20, 600] } as const;

const JOB: Workload = {
  unit: "job",
  unitsPerRound: CLIENTS,
  nodes: 1,
  rounds: [4, 100],
  prepare(cluster) {
    cluster.redis(
      [ADD_JOB, NEXT_JOB].map((text) => ["SCRIPT", "LOAD", text]),
      "$40",
    );
    cluster.redis([["HSET", "queue:mail:meta", "events", "500"]], ":1");
  },
  round(cluster, round) {
    cluster.redis(
      each(round, () => addJob('{"to":"somebody@example.com"}')),
      ":",
    );
    cluster.redis(
      each(round - 1, (n) => nextJob(`${n + 1}`)),
      "*2",
    );
  },
};

export const WORKLOADS: Readonly<Record<string, Workload>> = {
  set: { ...PLAIN, round: set },
  "set-ex": {
    ...PLAIN,
    round: (cluster, round) =>
      cluster.redis(
        each(round, (n) => ["SET", keyOf(n), VALUE, "EX", "3600"]),
        "+OK",
      ),
  },
  hset: { ...PLAIN, round: setField },
  hget: {
    ...PLAIN,
    prepare(cluster) {
      for (let round = 0; round < KEYS / CLIENTS; round += 1) setField(cluster, round);
    },
    round: (cluster, round) =>
      cluster.redis(
        each(round, (n) => ["HGET", `hash:${n % 10}`, keyOf(n)]),
        "$24",
      ),
  },
  "forwarded-set": { ...PLAIN, isForwarded: true, round: set },
  "evicting-set": {
    ...PLAIN,
    prepare(cluster) {
      cluster.setQuota({ keysMax: KEYS, evict: "allkeys" });
      fill(cluster);
    },
    round: (cluster, round) =>
      cluster.redis(
        each(round, (n) => ["SET", `${keyOf(n)}:${n}`, VALUE]),
        "+OK",
      ),
  },
  put: { ...PLAIN, round: (cluster, round) => cluster.put(each(round, keyOf), Buffer.from(VALUE)) },
  get: {
    ...PLAIN,
    prepare: fill,
    round: (cluster, round) =>
      cluster.redis(
        each(round, (n) => ["GET", keyOf(n)]),
        "$24",
      ),
  },
  collections: {
    ...PLAIN,
    unitsPerRound: 4 * CLIENTS,
    rounds: [5, 150],
    round(cluster, round) {
      cluster.redis(
        each(round, (n) => ["HSET", "hash", keyOf(n), VALUE]),
        ":",
      );
      cluster.redis(
        each(round, (n) => ["ZADD", "sorted", `${n}`, keyOf(n)]),
        ":",
      );
      cluster.redis(
        each(round, () => ["LPUSH", "list", VALUE]),
        ":",
      );
      cluster.redis(
        each(round, () => ["RPOP", "list"]),
        "$24",
      );
    },
  },
  job: JOB,
  "forwarded-job": { ...JOB, nodes: 3, isForwarded: true },
  script: {
    unit: "call",
    unitsPerRound: 2 * MEMBERS,
    nodes: 1,
    rounds: [1, 5],
    round(cluster, round) {
      const members = Array.from({ length: MEMBERS }, (_, at) => [`${at}`, `job:${at}`]);
      cluster.redis([["ZADD", "due", ...members.flat()]], `:${MEMBERS}`);
      cluster.redis([["EVAL", MOVE, "0"]], `:${(round + 1) * MEMBERS}`);
    },
  },
  start: {
    unit: "logged write",
    unitsPerRound: KEYS,
    nodes: 1,
    rounds: [1, 30],
    prepare: fill,
    round(cluster) {
      const node = cluster.node(1);
      const { machine } = node;
      node.keepCopy();
      node.startFromCopy();
      cluster.until("the log is replayed", () => {
        return node.machine !== machine && node.machine.revision === machine.revision;
      });
    },
  },
};
