/**
 * The tables that can be measured. The rows of a table are measured in alternation, so that other
 * work on the machine affects all of them.
 */
import type { Load } from "../loads/load.ts";
import type { Called, SystemSpec } from "../systems/systems.ts";

export interface Row {
  readonly name: string;
  readonly system: SystemSpec;
  readonly load: Load;
  /** The nodes that etcd's client calls instead of the leader. */
  readonly calls?: Called;
}

export interface Table {
  readonly id: string;
  readonly title: string;
  readonly rows: readonly Row[];
  /** A name for several tables. */
  readonly group?: string;
  /** Whether the tables before it in its group leave the code for this one cold. */
  readonly runsOtherCode?: boolean;
}

export const OURS = "raft-kv";
export const BUILD = "the other build";
const LEASE = "raft-kv, by lease";
export const SKELETON = "empty skeleton";
const REDIS = "redis, AOF always";
const ETCD = "etcd, JSON gateway";
const ETCD_GRPC = "etcd, gRPC";
const STORE = "the other store";
const OVERLOADED = "raft-kv, 250 at once";
const ONE_NODE = "raft-kv, one node";

const SMALL: Load = {
  via: "redis",
  operation: "write",
  connections: 50,
  pipeline: 1,
  valueBytes: 3,
  keys: 10_000,
};
const overHttpLoad: Load = { ...SMALL, via: "http" };

const ours: SystemSpec = { kind: "ours" };
const build: SystemSpec = { kind: "build" };
const byLease: SystemSpec = { kind: "ours", lease: true };
const skeleton: SystemSpec = { kind: "skeleton" };
const redis: SystemSpec = { kind: "redis" };
const store: SystemSpec = { kind: "store" };
const etcd: SystemSpec = { kind: "etcd" };

function overRedis(id: string, title: string, change: Partial<Load>): Table {
  const load = { ...SMALL, ...change };
  const isRead = load.operation === "read";
  const rows: readonly Row[] = [
    { name: OURS, system: ours, load },
    ...(isRead ? [{ name: LEASE, system: byLease, load }] : []),
    { name: SKELETON, system: skeleton, load },
    { name: REDIS, system: redis, load },
    { name: STORE, system: store, load },
  ];
  return { id, title, rows };
}

function overHttp(id: string, title: string, change: Partial<Load>): Table {
  const load = { ...overHttpLoad, ...change };
  const isRead = load.operation === "read";
  const rows: readonly Row[] = [
    { name: OURS, system: ours, load },
    ...(isRead ? [{ name: LEASE, system: byLease, load }] : []),
    { name: SKELETON, system: skeleton, load },
    { name: ETCD, system: etcd, load: { ...load, via: "gateway" } },
  ];
  return { id, title, rows };
}

const SCRIPT = "return redis.call('SET', KEYS[1], ARGV[1])";
/** The collections have as many elements as there are keys, except for the list, which grows. */
const TYPE_COMMANDS: Readonly<Record<string, readonly string[]>> = {
  SET: ["SET", "key:__rand_int__", "xxx"],
  HSET: ["HSET", "hash", "field:__rand_int__", "xxx"],
  LPUSH: ["LPUSH", "list", "xxx"],
  RPOPLPUSH: ["RPOPLPUSH", "list", "list"],
  SADD: ["SADD", "set", "member:__rand_int__"],
  ZADD: ["ZADD", "sorted", "__rand_int__", "member:__rand_int__"],
  EVAL: ["EVAL", SCRIPT, "1", "key:__rand_int__", "xxx"],
};

function typeRows(name: string, command: readonly string[]): readonly Row[] {
  const load = { ...SMALL, command: [...command] };
  return [
    { name, system: ours, load },
    { name: `${name}, redis`, system: redis, load },
  ];
}

const OF_ETCD = [
  ["put", "write"],
  ["range", "read"],
  ["txn-put", "transaction"],
] as const;
/** The first load warms up the systems best. */
const ETCD_CLIENTS = [1_000, 100, 1] as const;
/** As in the figures that etcd's authors publish. */
const CLIENTS_PER_CONNECTION = 10;

function etcdLoad(operation: Load["operation"], clients: number): Load {
  const pipeline = Math.min(clients, CLIENTS_PER_CONNECTION);
  const connections = clients / pipeline;
  return { ...SMALL, via: "grpc", operation, pipeline, connections, keys: 1_000 };
}

/** This store beside etcd, both with the load of etcd's own client: `npm run bench -- etcd`. */
export const OVER_GRPC: readonly Table[] = OF_ETCD.flatMap(([name, operation]) =>
  ETCD_CLIENTS.map((clients) => {
    const load = etcdLoad(operation, clients);
    return {
      id: `etcd-${name}-${clients}`,
      group: "etcd",
      title: `etcd's protocol: ${name}, ${clients.toLocaleString("en-US")} clients`,
      rows: [
        { name: OURS, system: ours, load },
        { name: ETCD_GRPC, system: etcd, load },
      ],
    };
  }),
);

/** As in the figures that etcd's authors publish. */
const PUBLISHED_VALUE_BYTES = 256;

/** What a request costs the main threads of this store: `npm run bench -- threads`. */
export const THREADS: readonly Table[] = [1_000, 100].map((clients) => ({
  id: `threads-${clients}`,
  group: "threads",
  title: `main threads under etcd's protocol, ${clients.toLocaleString("en-US")} clients`,
  rows: OF_ETCD.slice(0, 2).flatMap(([name, operation]) => {
    const load = { ...etcdLoad(operation, clients), valueBytes: PUBLISHED_VALUE_BYTES };
    return [
      { name: `${name}, at the leader`, system: ours, load },
      { name: `${name}, at one follower`, system: ours, load, calls: "follower" },
      { name: `${name}, at all nodes`, system: ours, load, calls: "all" },
    ];
  }),
}));

/** The tables that need only this package: `npm run loadtest`. */
export const OVER_HTTP: readonly Table[] = [
  overHttp("put", "HTTP PUT, 50 connections", {}),
  overHttp("http-get", "HTTP GET, 50 connections", { operation: "read" }),
  {
    id: "overload",
    title: "HTTP PUT, five times the load",
    rows: [
      { name: OURS, system: ours, load: overHttpLoad },
      { name: OVERLOADED, system: ours, load: { ...overHttpLoad, connections: 250 } },
    ],
  },
  {
    id: "one-node",
    title: "HTTP PUT to one node, 50 connections",
    rows: [{ name: ONE_NODE, system: { kind: "ours", nodes: 1 }, load: overHttpLoad }],
  },
];

const MOST_USED: readonly (readonly [id: string, name: string, load: Load])[] = [
  ["put", "HTTP PUT", overHttpLoad],
  ["get", "HTTP GET", { ...overHttpLoad, operation: "read" }],
  ["set", "SET", SMALL],
  ["set-ex", "SET EX", { ...SMALL, command: ["SET", "key:__rand_int__", "xxx", "EX", "3600"] }],
  ["redis-get", "GET", { ...SMALL, operation: "read" }],
  ["queue", "jobs of a plain queue, with the CPU time of the client", { ...SMALL, via: "queue" }],
];

/** This build beside another one: `npm run bench -- builds --beside FILE`. */
export const BUILDS: readonly Table[] = MOST_USED.map(([id, name, load]) => ({
  id: `builds-${id}`,
  title: `${name}, 50 connections`,
  group: "builds",
  runsOtherCode: true,
  rows: [
    { name: OURS, system: ours, load },
    { name: BUILD, system: build, load },
  ],
}));

/** The comparisons with other stores: `npm run bench`. */
export const COMPARED: readonly Table[] = [
  overRedis("set", "SET, 50 connections", {}),
  overRedis("get", "GET, 50 connections", { operation: "read" }),
  ...OVER_HTTP,
  {
    id: "redis-types",
    title: "commands for each type beside redis with AOF always, 50 connections",
    rows: Object.entries(TYPE_COMMANDS).flatMap((entry) => typeRows(...entry)),
  },
];
