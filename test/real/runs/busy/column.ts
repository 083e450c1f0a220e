/**
 * Tries the rows of one column of the table. They share a cluster, since filling one takes long.
 * A cluster that a row has left broken is replaced, so that the other rows are still tried. When
 * the time is up, the row under way fails, and its cluster, load and commands end.
 */
import { once } from "node:events";
import type { Row } from "./rows.ts";
import { NODES, type Store, untilAllReady } from "./store.ts";
import type { Finding, Trial } from "./trial.ts";

export interface Column extends Pick<Trial, "data" | "limits" | "seconds"> {
  readonly start: (signal: AbortSignal) => Promise<Store>;
  readonly rows: readonly Row[];
  readonly loadAt: "leader" | "follower";
  readonly limitMs: number;
}

/** The findings by the titles of their rows. */
export type Findings = ReadonlyMap<string, Finding>;

/** How long a cluster without load may take to get ready for the next row. */
const SETTLE_SECONDS = 30;
const NO_TIME: Finding = { figure: "not done in time", details: [], faults: ["the time is up"] };

export async function tryColumn(column: Column): Promise<Findings> {
  const findings = new Map(column.rows.map(({ title }) => [title, NO_TIME]));
  const signal = AbortSignal.timeout(Math.max(0, Math.round(column.limitMs)));
  const timeIsUp = once(signal, "abort").then(() => undefined);
  const capacities: Trial["capacities"] = new Map();
  let store: Store | undefined;
  const tryNext = async (row: Row): Promise<Finding> => {
    if (store === undefined || !(await settles(store))) {
      store?.end();
      signal.throwIfAborted();
      store = await column.start(signal);
      if (signal.aborted) store.end();
      await store.fill(column.data);
      await untilAllReady(store, SETTLE_SECONDS);
    }
    return await tryRow(row, column, { store, capacities, signal });
  };
  for (const row of column.rows) {
    const finding = await Promise.race([tryNext(row).catch(failure), timeIsUp]);
    if (finding === undefined) break;
    findings.set(row.title, finding);
    const { figure, details, faults } = finding;
    const lines = [`  ${row.title}: ${figure}`, ...details, ...faults.map((fault) => `! ${fault}`)];
    console.log(lines.join("\n    "));
  }
  store?.end();
  return findings;
}

async function settles(store: Store): Promise<boolean> {
  try {
    await untilAllReady(store, SETTLE_SECONDS);
    return true;
  } catch (error) {
    console.log(`  starting a new cluster, because of ${String(error)}`);
    return false;
  }
}

async function tryRow(
  { run, protocol }: Row,
  column: Column,
  cluster: Pick<Trial, "store" | "capacities" | "signal">,
): Promise<Finding> {
  const { store } = cluster;
  const leader = await store.leader();
  const follower = (leader + 1) % NODES.length;
  const loaded = column.loadAt === "leader" ? leader : (leader + 2) % NODES.length;
  const elections = store.countLogged("leading");
  const snapshots = store.countLogged("snapshot-sent");
  const finding = await run({ ...column, ...cluster, protocol, leader, follower, loaded });
  store.assertAlive();
  if (store.kind === "etcd") return finding;
  const events = `${elections()} new leaders, ${snapshots()} snapshots sent`;
  return { ...finding, details: [...finding.details, events] };
}

function failure(error: unknown): Finding {
  return { figure: "failed", details: [], faults: [String(error)] };
}
