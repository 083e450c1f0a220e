/**
 * The tables that can be measured. The rows of a table are measured in alternation, so that other
 * work on the machine affects all of them.
 */
import type { Load } from "../loads/load.ts";
import type { SystemSpec } from "../systems/systems.ts";

export interface Row {
  readonly name: string;
  readonly system: SystemSpec;
  readonly load: Load;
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
export const LEASE = "raft-kv, by lease";
export const SKELETON = "empty skeleton";
export const HONO = "bare Hono";
export const REDIS = "redis, AOF always";
export const ETCD = "etcd, JSON gateway";
export const ETCD_GRPC = "etcd, gRPC";
export const STORE = "the other store";
export const OVERLOADED = "raft-kv, 250 at once";
export const ONE_NODE = "raft-kv, one node";
export const EMPTIED = "200,000 deleted";
export const UNTOUCHED = "none deleted";

const SMALL: Load = {
  via: "redis",
  operation: "write",
  connections: 50,
  pipeline: 1,
  valueBytes: 3,
  keys: 10_000,
};
const overHttpLoad: Load = { ...SMALL, via: "http" };
const CROWD = 1_000;

const ours: SystemSpec = { kind: "ours" };
const build: SystemSpec = { kind: "build" };
const byLease: SystemSpec = { kind: "ours", lease: true };
const skeleton: SystemSpec = { kind: "skeleton" };
const redis: SystemSpec = { kind: "redis" };
const store: SystemSpec = { kind: "store" };
const etcd: SystemSpec = { kind: "etcd" };
const hono: SystemSpec = { kind: "hono" };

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
    { name: HONO, system: hono, load },
    { name: ETCD, system: etcd, load: { ...load, via: "gateway" } },
  ];
  return { id, title, rows };
}

const SCRIPT = "return redis.call('SET', KEYS[1], ARGV[1])";
/** The collections have as many elements as there are keys, except for the list, which grows. */
export const TYPE_COMMANDS: Readonly<Record<string, readonly string[]>> = {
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
    { name: inRedis(name), system: redis, load },
  ];
}

export function inRedis(command: string): string {
  return `${command}, redis`;
}

const crowd: Load = { ...SMALL, connections: CROWD };
const alone: Load = { ...SMALL, connections: 1 };

const OF_ETCD = [
  ["put", "write"],
  ["range", "read"],
  ["txn-put", "transaction"],
  ["watch", "watch"],
] as const;
/** The first load warms up the systems best. */
const ETCD_CLIENTS = [1_000, 100, 1] as const;
/** As in the figures that etcd's authors publish. */
const CLIENTS_PER_CONNECTION = 10;

export function etcdTable(name: (typeof OF_ETCD)[number][0], clients: number): string {
  return `etcd-${name}-${clients}`;
}

/** This store beside etcd, both with the load of etcd's own client: `npm run bench -- etcd`. */
export const OVER_GRPC: readonly Table[] = OF_ETCD.flatMap(([name, operation]) =>
  ETCD_CLIENTS.map((clients) => {
    const pipeline = Math.min(clients, CLIENTS_PER_CONNECTION);
    const shared = { pipeline, connections: clients / pipeline };
    const load: Load = { ...SMALL, ...shared, via: "grpc", operation, keys: 1_000 };
    return {
      id: etcdTable(name, clients),
      group: "etcd",
      title: `etcd's protocol: ${name}, ${clients.toLocaleString("en-US")} clients`,
      rows: [
        { name: OURS, system: ours, load },
        { name: ETCD_GRPC, system: etcd, load },
      ],
    };
  }),
);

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

const list: Load = { ...overHttpLoad, operation: "list", keys: 100 };

/** A queue leaves deleted keys before its first job, which stay for as long as the history. */
export const AFTER_DELETES: Table = {
  id: "deleted",
  title: "the first 10 of 100 keys over HTTP, 50 connections",
  rows: [
    {
      name: EMPTIED,
      system: { kind: "ours", data: EMPTIED },
      load: { ...list, keys: 200_100, deleted: 200_000 },
    },
    { name: UNTOUCHED, system: { kind: "ours", data: UNTOUCHED }, load: list },
  ],
};

const SYSTEMS = { [BUILD]: build, [SKELETON]: skeleton, [HONO]: hono, [ETCD]: etcd } as const;

/** Returns the rows of this store and of these others, with the same load. */
function beside(others: readonly (keyof typeof SYSTEMS)[], load: Load): readonly Row[] {
  const rows = others.map((name): Row => {
    return {
      name,
      system: SYSTEMS[name],
      load: name === ETCD ? { ...load, via: "gateway" } : load,
    };
  });
  return [{ name: OURS, system: ours, load }, ...rows];
}

const MOST_USED = [
  ["put", "HTTP PUT", overHttpLoad, [SKELETON, HONO, ETCD]],
  ["get", "HTTP GET", { ...overHttpLoad, operation: "read" }, [HONO, ETCD]],
  ["set", "SET", SMALL, [SKELETON]],
] as const;

/** This build beside another one: `npm run bench -- builds --beside FILE`. */
export const BUILDS: readonly Table[] = MOST_USED.map(([id, name, load]) => ({
  id: `builds-${id}`,
  title: `${name}, 50 connections`,
  group: "builds",
  runsOtherCode: true,
  rows: beside([BUILD], load),
}));

/** The tables of `npm run bench -- goals` that share their systems. */
export const GOAL_TABLES: readonly Table[] = [
  ...MOST_USED.map(([id, name, load, others]) => ({
    id,
    title: `${name}, 50 connections`,
    runsOtherCode: true,
    rows: beside([BUILD, ...others], load),
  })),
  ...MOST_USED.slice(0, 2).map(([id, name, load]) => ({
    id: `${id}-alone`,
    title: `${name}, one connection`,
    rows: beside([BUILD, SKELETON, ETCD], { ...load, connections: 1 }),
  })),
];

/** The comparisons with other stores: `npm run bench`. */
export const COMPARED: readonly Table[] = [
  overRedis("set", "SET, 50 connections", {}),
  overRedis("get", "GET, 50 connections", { operation: "read" }),
  overRedis("set-16", "SET, 50 connections, 16 at once from each", { pipeline: 16 }),
  overRedis("get-16", "GET, 50 connections, 16 at once from each", {
    operation: "read",
    pipeline: 16,
  }),
  ...OVER_HTTP,
  AFTER_DELETES,
  {
    id: "redis-types",
    title: "commands for each type beside redis with AOF always, 50 connections",
    rows: Object.entries(TYPE_COMMANDS).flatMap((entry) => typeRows(...entry)),
  },
  {
    id: "crowd",
    title: "writes, 1,000 at once",
    rows: [
      { name: OURS, system: ours, load: { ...crowd, via: "http" } },
      {
        name: ETCD_GRPC,
        system: etcd,
        load: {
          ...crowd,
          via: "grpc",
          pipeline: CLIENTS_PER_CONNECTION,
          connections: CROWD / CLIENTS_PER_CONNECTION,
        },
      },
    ],
  },
  {
    id: "alone",
    title: "writes, one connection",
    rows: [
      { name: OURS, system: ours, load: alone },
      { name: ETCD_GRPC, system: etcd, load: { ...alone, via: "grpc" } },
    ],
  },
];

const OPERATIONS = [
  ["SET", "write"],
  ["GET", "read"],
] as const;
const FEW_KEYS = 1_000;
const MANY_KEYS = 1_000_000;

/** These tables show how one parameter changes the results of this store. */
export const CURVES: readonly Table[] = [
  {
    id: "connections",
    title: "by connections",
    rows: OPERATIONS.flatMap(([name, operation]) =>
      [1, 8, 50, 256, 1_000].map((connections) => ({
        name: `${name}, ${connections.toLocaleString("en-US")}`,
        system: ours,
        load: { ...SMALL, operation, connections },
      })),
    ),
  },
  {
    id: "values",
    title: "by size of the values, 50 connections",
    rows: OPERATIONS.flatMap(([name, operation]) =>
      [24, 4_096, 65_536].map((valueBytes) => ({
        name: `${name}, ${valueBytes < 1_024 ? `${valueBytes} B` : `${valueBytes / 1_024} KiB`}`,
        system: { kind: "ours", data: `${valueBytes} B` },
        load: { ...SMALL, operation, valueBytes, keys: FEW_KEYS },
      })),
    ),
  },
  {
    id: "disk",
    title: "SET by the time that a write to the disk takes at least",
    rows: [undefined, 0.2, 1, 4].flatMap((diskMs) =>
      [1, 50, 256].map((connections) => ({
        name: `${diskMs === undefined ? "as it is" : `${diskMs} ms`}, ${connections}`,
        system: diskMs === undefined ? ours : { kind: "ours", diskMs },
        load: { ...SMALL, connections },
      })),
    ),
  },
  {
    id: "nodes",
    title: "by nodes, 50 connections",
    rows: OPERATIONS.flatMap(([name, operation]) =>
      [3, 5].map((nodes) => ({
        name: `${name}, ${nodes} nodes`,
        system: { kind: "ours", nodes },
        load: { ...SMALL, operation },
      })),
    ),
  },
  {
    id: "keys",
    title: "by keys, 50 connections",
    rows: [1, 16].flatMap((pipeline) =>
      OPERATIONS.flatMap(([name, operation]) =>
        [FEW_KEYS, MANY_KEYS].map((keys) => ({
          name: keysRow(name, pipeline, keys),
          system: { kind: "ours", data: `${keys} keys` },
          load: { ...SMALL, operation, pipeline, keys },
        })),
      ),
    ),
  },
];

export function keysRow(name: "SET" | "GET", pipeline: number, keys: number): string {
  const count = keys === FEW_KEYS ? "1,000" : "1,000,000";
  return `${name}${pipeline > 1 ? ` -P ${pipeline}` : ""}, ${count} keys`;
}
