/** A cluster with much data, whose clients keep writing: it must heal, shed load and back up. */
import {
  amount,
  list,
  one,
  oneOf,
  onOff,
  path,
  program,
  text,
  type ValuesOf,
} from "../../../loadtest/options.ts";
import { serverScript } from "../support/cluster-process.ts";
import { etcdVersion } from "../support/etcd/nodes.ts";
import { type Column, type Findings, tryColumn } from "./busy/column.ts";
import { startEtcdStore } from "./busy/etcd-store.ts";
import { startOurStore } from "./busy/our-store.ts";
import { PROTOCOLS } from "./busy/pool.ts";
import { ROW_NAMES, type RowName, rowsOf } from "./busy/rows.ts";
import type { Data } from "./busy/store.ts";
import { REQUIRED, WIDE } from "./busy/trial.ts";
import { machineLine } from "./this-machine.ts";

const KIB = 1024;
const MIB = 1024 * KIB;
const MINUTE_MS = 60_000;
const VARIANT_MS = 5 * MINUTE_MS;
const PART_NAMES = ["main", "etcd", "small", "large", "disk"] as const;
/** etcd is last, so that it never takes the time of the part that is judged. */
const DEFAULT_PARTS = ["main", "etcd"] as const;
type PartName = (typeof PART_NAMES)[number];

interface Part {
  readonly title: string;
  readonly data: Data;
  readonly rows: readonly RowName[];
}

const DATA: Data = { keys: 50_000, valueBytes: 10 * KIB, clients: 128 };
const TABLE: readonly RowName[] = ["restart", "replace", "backup", "overload"];
const PARTS: Readonly<Record<PartName, Part>> = {
  main: { title: "raft-kv", data: DATA, rows: ROW_NAMES },
  small: {
    title: "100 bytes",
    data: { keys: 1_000_000, valueBytes: 100, clients: 512 },
    rows: TABLE,
  },
  large: {
    title: "100 KiB",
    data: { keys: 5_000, valueBytes: 100 * KIB, clients: 32 },
    rows: TABLE,
  },
  disk: { title: "disk engine", data: { ...DATA, keys: 15_000 }, rows: TABLE },
  etcd: { title: "etcd", data: DATA, rows: TABLE },
};

const OPTIONS = {
  parts: list(`the columns: ${PART_NAMES.join()} (${DEFAULT_PARTS.join()})`, oneOf(PART_NAMES)),
  rows: list(`the rows: ${ROW_NAMES.join()}`, oneOf(ROW_NAMES)),
  protocols: list(
    `of the load: ${PROTOCOLS.join()}; only overloads try more than one`,
    oneOf(PROTOCOLS),
  ),
  loadAt: one(
    "NODE",
    "who gets the writes: leader or follower (leader)",
    oneOf(["leader", "follower"] as const),
  ),
  mib: amount("the size of all values together (488; small 95; disk 146)"),
  seconds: amount("how long a follower is down, and a rate is measured at least", 10),
  minutes: amount("the rows that have not ended by then fail", 20),
  build: path("FILE", "try this raft-kv.cjs"),
  flags: list("more flags for the nodes, such as --flags=--memory-bytes=512MiB", String),
  log: text("FILE", "append the logs of the nodes to this file"),
  anySpeed: onOff("judge the main part by wide limits, too: for a machine that is shared"),
} as const;

export const RUN = program({
  details:
    "The main part overwrites values of 10 KiB. It fails unless a restarted node is ready in 45 s, " +
    "a new member votes in 90 s after one snapshot, backups succeed, and 70 % of the capacity " +
    "succeed when twice as much is offered. Leases, a lock and a claim of 5 s must outlast each " +
    "overload, and all must be normal 5 s later. The parts small, large and disk run only if " +
    "they are named, and have five minutes each, and wide limits. The figures of etcd are only printed. Needs etcdctl and etcd in the PATH.",
  options: OPTIONS,
  run: async (options) => {
    const endMs = performance.now() + options.minutes * MINUTE_MS;
    const columns = new Map<string, Findings>();
    const failures: string[] = [];
    for (const name of options.parts ?? DEFAULT_PARTS) {
      const column = columnOf(name, options, endMs - performance.now());
      const { keys, valueBytes } = column.data;
      console.log(`${name}: ${keys} values of ${valueBytes} bytes`);
      const findings = await tryColumn(column);
      columns.set(PARTS[name].title, findings);
      if (name !== "etcd") failures.push(...failuresOf(name, findings));
    }
    console.log(`\n${tableOf(columns)}\n\n${machineLine()}; etcd: ${etcdVersion() ?? "none"}`);
    for (const failure of failures) console.error(`FAILED: ${failure}`);
    return failures.length === 0 ? 0 : 1;
  },
});

function columnOf(name: PartName, options: ValuesOf<typeof OPTIONS>, leftMs: number): Column {
  const { data, rows } = PARTS[name];
  const { mib, seconds, anySpeed, build, log: logFile, loadAt = "leader" } = options;
  const isMain = name === "main";
  const isEtcd = name === "etcd";
  const protocols = options.protocols ?? (isMain ? PROTOCOLS : ["grpc"]);
  const flags = [...(name === "disk" ? ["--engine=disk"] : []), ...(options.flags ?? [])];
  return {
    start: isEtcd
      ? startEtcdStore
      : (signal) => startOurStore({ script: build ?? serverScript(), flags, logFile, signal }),
    rows: rowsOf(options.rows ?? rows, isEtcd ? ["grpc"] : protocols),
    data: mib === undefined ? data : { ...data, keys: Math.ceil((mib * MIB) / data.valueBytes) },
    limits: (isMain || isEtcd) && !anySpeed ? REQUIRED : WIDE,
    limitMs: isMain || isEtcd ? leftMs : Math.min(leftMs, VARIANT_MS),
    seconds,
    loadAt,
  };
}

function failuresOf(name: PartName, findings: Findings): readonly string[] {
  return [...findings].flatMap(([row, { faults }]) =>
    faults.map((fault) => `${name}, ${row}: ${fault}`),
  );
}

/** In Markdown. */
function tableOf(columns: ReadonlyMap<string, Findings>): string {
  const all = [...columns.values()];
  const head = ["situation", ...columns.keys()];
  const titles = new Set(all.flatMap((findings) => [...findings.keys()]));
  const rows = [...titles].map((title) => [
    title,
    ...all.map((findings) => findings.get(title)?.figure ?? ""),
  ]);
  return [head, head.map(() => "---"), ...rows]
    .map((cells) => `| ${cells.join(" | ")} |`)
    .join("\n");
}
