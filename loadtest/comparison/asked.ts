/** The speeds that the project asks for, as ratios between rows of one table. */
import {
  cpuMicrosEach,
  flushesEach,
  type Measure,
  p99Ms,
  perSecond,
  type Ratio,
  ratio,
  rowOf,
  spreadOf,
  spreadText,
} from "./figures.ts";
import type { MeasuredTable } from "./run.ts";
import {
  BUILD,
  EMPTIED,
  ETCD,
  ETCD_GRPC,
  etcdTable,
  HONO,
  inRedis,
  keysRow,
  LEASE,
  ONE_NODE,
  OURS,
  OVERLOADED,
  REDIS,
  SKELETON,
  STORE,
  TYPE_COMMANDS,
  UNTOUCHED,
} from "./tables.ts";

export interface Goal {
  readonly what: string;
  /** Whether `wanted` and `stretch` are lower or upper limits. */
  readonly bound: "least" | "most";
  readonly wanted: number;
  readonly stretch?: number | undefined;
}

export interface Asked extends Goal {
  readonly table: string;
  readonly row: string;
  /** Undefined if the goal is the measured value itself, not a ratio. */
  readonly beside: string | undefined;
  readonly measure: Measure;
}

export interface Verdict {
  readonly what: string;
  readonly wanted: string;
  readonly stretch: string;
  /** Undefined if one of the rows was not measured. */
  readonly measured: Ratio | undefined;
  readonly isMet: boolean;
}

type Line = readonly [
  table: string,
  what: string,
  beside: string,
  wanted: number,
  stretch?: number,
];

export function least([table, what, beside, wanted, stretch]: Line, row = OURS): Asked {
  return { what, table, row, beside, measure: perSecond, bound: "least", wanted, stretch };
}

export function most([table, what, beside, wanted, stretch]: Line, measure: Measure): Asked {
  return { what, table, row: OURS, beside, measure, bound: "most", wanted, stretch };
}

function flat(name: "SET" | "GET", pipeline: number, wanted: number): Asked {
  const row = keysRow(name, pipeline, 1_000);
  return {
    what: `${row} against 1,000,000`,
    table: "keys",
    row,
    beside: keysRow(name, pipeline, 1_000_000),
    measure: perSecond,
    bound: "most",
    wanted,
    stretch: 1,
  };
}

/** Each command reaches the share of the speed of redis that SET has to reach. */
function typed(command: string): Asked {
  const what = `${command} against redis, by type`;
  const line = ["redis-types", what, inRedis(command), 0.22, 0.3] as const;
  return least(line, command);
}

export const DELETED_KEYS_ARE_FREE = least(
  ["deleted", "a list after deletes against one without", UNTOUCHED, 0.8],
  EMPTIED,
);

const ASKED: readonly Asked[] = [
  least(["set", "SET against the other store", STORE, 2, 2.7]),
  least(["set", "SET against the skeleton", SKELETON, 0.75, 0.9]),
  least(["get", "GET against the skeleton", SKELETON, 0.6, 0.75]),
  least(["get", "GET by lease against the skeleton", SKELETON, 0.8, 0.95], LEASE),
  least(["set-16", "SET -P 16 against the other store", STORE, 10, 20]),
  least(["get-16", "GET -P 16 against the other store", STORE, 15, 30]),
  least(["set", "SET against redis", REDIS, 0.22, 0.3]),
  least(["get", "GET against redis", REDIS, 0.3, 0.45]),
  least(["put", "HTTP PUT against etcd's gateway", ETCD, 3.3, 4]),
  least(["http-get", "HTTP GET against etcd's gateway", ETCD, 3.6, 4.5]),
  least(["crowd", "HTTP PUT against etcd's gRPC, 1,000 at once", ETCD_GRPC, 1, 2]),
  ...[100, 1_000].flatMap((clients) => [
    least([etcdTable("put", clients), `put against etcd, ${clients} clients`, ETCD_GRPC, 1, 1.5]),
    least([
      etcdTable("range", clients),
      `range against etcd, ${clients} clients`,
      ETCD_GRPC,
      0.7,
      1,
    ]),
    most(
      [etcdTable("watch", clients), `p99 of events, ${clients} clients`, ETCD_GRPC, 1, 0.5],
      p99Ms,
    ),
  ]),
  least(["put", "HTTP PUT against the skeleton", SKELETON, 0.85, 0.95]),
  least(["put", "HTTP PUT against bare Hono", HONO, 0.65, 0.72]),
  least(["http-get", "HTTP GET against bare Hono", HONO, 0.65, 1]),
  least(["http-get", "HTTP GET by lease against bare Hono", HONO, 0.8, 1], LEASE),
  least(["overload", "HTTP PUT at five times the load", OURS, 0.8, 1], OVERLOADED),
  {
    what: "flushes for a write to one node",
    table: "one-node",
    row: ONE_NODE,
    beside: undefined,
    measure: flushesEach,
    bound: "most",
    wanted: 0.2,
    stretch: 0.1,
  },
  most(["set", "p99 of SET against the other store", STORE, 1, 0.5], p99Ms),
  most(["set", "p99 of SET against the skeleton", SKELETON, 1, 0.5], p99Ms),
  most(["set", "p99 of SET against redis", REDIS, 1, 0.5], p99Ms),
  most(["put", "p99 of HTTP PUT against etcd's gateway", ETCD, 1, 0.5], p99Ms),
  most(["put", "p99 of HTTP PUT against the skeleton", SKELETON, 1, 0.5], p99Ms),
  most(["put", "p99 of HTTP PUT against bare Hono", HONO, 1, 0.5], p99Ms),
  least(["alone", "SET against etcd's put, one connection", ETCD_GRPC, 2, 4]),
  most(["set", "CPU for a SET against the skeleton", SKELETON, 1.3, 1.1], cpuMicrosEach),
  DELETED_KEYS_ARE_FREE,
  ...Object.keys(TYPE_COMMANDS).map(typed),
  flat("SET", 1, 1.25),
  flat("GET", 1, 1.25),
  flat("SET", 16, 2),
  flat("GET", 16, 2),
];

export function judge(tables: readonly MeasuredTable[], asked = ASKED): readonly Verdict[] {
  return asked.map(({ table, row, beside, measure, ...goal }) => {
    const found = tables.find(({ id }) => id === table);
    const own = rowOf(found, row);
    const measured =
      beside === undefined
        ? spreadOf(own?.samples.map(measure) ?? [])
        : ratio(own, rowOf(found, beside), measure);
    return verdictOf(goal, measured);
  });
}

export function verdictOf(goal: Goal, measured: Ratio | undefined): Verdict {
  const { what, bound, wanted, stretch } = goal;
  const sign = bound === "least" ? ">=" : "<=";
  return {
    what,
    wanted: `${sign} ${wanted}`,
    stretch: stretch === undefined ? "" : `${sign} ${stretch}`,
    measured,
    isMet:
      measured !== undefined &&
      (bound === "least" ? measured.median >= wanted : measured.median <= wanted),
  };
}

/** A busy machine takes this much from a single round, but not from one side of all rounds. */
const RATE_KEPT_MIN = 0.75;

/** Returns a line for each table in which the other build was much faster in every round. */
export function regressionsOf(tables: readonly MeasuredTable[]): readonly string[] {
  return tables.flatMap((table) => {
    const kept = ratio(rowOf(table, OURS), rowOf(table, BUILD), perSecond);
    if (kept === undefined || kept.max >= RATE_KEPT_MIN) return [];
    return [`SLOWER: ${table.title}: ${spreadText(kept)} of the rate of ${BUILD}`];
  });
}
