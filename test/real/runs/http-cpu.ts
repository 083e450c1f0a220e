/**
 * Measures the CPU time of one node for each HTTP request, and for its start: with the fast
 * path, without it, and for another build. They take turns, so that a busy machine affects all.
 */
import assert from "node:assert/strict";
import autocannon from "autocannon";
import { KvClient } from "../../../clients/index.ts";
import { medianOf } from "../../../loadtest/comparison/figures.ts";
import { count, path, program, text } from "../../../loadtest/options.ts";
import { type Cluster, createCluster } from "../../../loadtest/processes/cluster.ts";
import { cpuMicrosOf } from "../../../loadtest/processes/cpu-time.ts";
import { PATIENCE_MS, serverScript, until } from "../support/cluster-process.ts";

const CONNECTIONS = 50;
const TRANSACTION = {
  then: [
    { op: "put", key: "a", value: "abc" },
    { op: "get", key: "b" },
  ],
} as const;

type Load = (cluster: Cluster, amount: number) => Promise<void>;

function byAutocannon(method: "GET" | "PUT" | "POST", target: string, body = ""): Load {
  return async (cluster, amount) => {
    const url = cluster.urlOf(1) + target;
    const options = { url, method, body, amount, connections: CONNECTIONS, sampleInt: 20 };
    const { errors, non2xx } = await autocannon(options);
    assert.equal(errors + non2xx, 0);
  };
}

function byClient(call: (kv: KvClient) => Promise<unknown>): Load {
  return async (cluster, amount) => {
    // The run compares the cost of one request, also with releases that have no batches.
    const kv = new KvClient({ endpoints: cluster.endpoints, batch: false });
    let left = amount;
    const work = async (): Promise<void> => {
      while (left-- > 0) await call(kv);
    };
    await Promise.all(Array.from({ length: CONNECTIONS }, work));
    await kv.close();
  };
}

const LOADS: Readonly<Record<string, Load>> = {
  "PUT, autocannon": byAutocannon("PUT", "/v1/kv/a", "abc"),
  "GET, autocannon": byAutocannon("GET", "/v1/kv/a"),
  "transaction, autocannon": byAutocannon("POST", "/v1/txn", JSON.stringify(TRANSACTION)),
  "PUT, client": byClient((kv) => kv.put("a", "abc")),
  "GET, client": byClient((kv) => kv.get("a")),
  "transaction, client": byClient((kv) => kv.txn().put("a", "abc").get("b").commit()),
};

async function startMs(cluster: Cluster): Promise<number> {
  await cluster.endAll("SIGTERM");
  cluster.startAll();
  await until({ what: "an answer", limitMs: PATIENCE_MS, everyMs: 5 }, () => cluster.status(1));
  return usedMicros(cluster) / 1_000;
}

function usedMicros(cluster: Cluster): number {
  return cpuMicrosOf([cluster.process(1).pid]) ?? assert.fail("needs Linux");
}

async function cpuMicros(cluster: Cluster, load: Load, amount: number): Promise<number> {
  const before = usedMicros(cluster);
  await load(cluster, amount);
  return (usedMicros(cluster) - before) / amount;
}

export const RUN = program({
  details: "Prints the median of the rounds, and the median of their ratios to the first column.",
  options: {
    beside: path("FILE", "the raft-kv.cjs of another build"),
    match: text("TEXT", "only the loads whose names contain this text"),
    rounds: count("rounds, after one that warms up", 7),
    requests: count("requests in each round", 10_000),
  },
  run: async ({ beside, match = "", rounds, requests }) => {
    const nodes = new Map<string, Cluster>();
    if (beside !== undefined)
      nodes.set("other build", await createCluster({ script: beside, nodes: 1 }));
    for (const mode of ["on", "off"]) {
      const flags = ["--http-fast-path", mode];
      nodes.set(
        `fast path ${mode}`,
        await createCluster({ script: serverScript(), nodes: 1, flags }),
      );
    }
    const compare = async (title: string, measure: (cluster: Cluster) => Promise<number>) => {
      const columns = [...nodes].map(([name, cluster]) => ({
        name,
        cluster,
        values: [] as number[],
      }));
      for (let round = 0; round <= rounds; round += 1) {
        for (const { cluster, values } of round % 2 === 0 ? columns : columns.toReversed()) {
          const value = await measure(cluster);
          if (round > 0) values.push(value);
        }
      }
      const cells = columns.map(({ name, values }) => {
        const ratios = values.map((value, at) => value / (columns[0]?.values[at] ?? value));
        return `${name} ${medianOf(values)?.toFixed(0)} (${medianOf(ratios)?.toFixed(2)})`;
      });
      console.log(`${title}: ${cells.join(", ")}`);
    };
    await compare("start until the first answer, ms", startMs);
    for (const cluster of nodes.values()) await cluster.settled();
    for (const [name, load] of Object.entries(LOADS)) {
      if (!name.includes(match)) continue;
      await compare(`${name}, µs`, (cluster) => cpuMicros(cluster, load, requests));
    }
    return 0;
  },
});
