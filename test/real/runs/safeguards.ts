/**
 * Measures the cost of tokens and TLS for a node, in CPU time per request. Four nodes are measured
 * in alternation, so that other work on the machine affects all of them. All get the same headers,
 * so that parsing them does not count as a cost of tokens.
 */
import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import autocannon from "autocannon";
import { count, program } from "../../../loadtest/options.ts";
import { cpuMicrosOf } from "../../../loadtest/processes/cpu-time.ts";
import { newToken } from "../../../server/api/access/token.ts";
import { type Cluster, PATIENCE_MS, startCluster, until } from "../support/cluster-process.ts";
import { secured } from "../support/secured.ts";

const SECONDS = 2;
const CONNECTIONS = 50;
const REQUESTS = [{ method: "PUT", body: "x".repeat(100) }, { method: "GET" }] as const;

export const RUN = program({
  details: "Prints the least of all rounds, which is what it takes undisturbed, and the median.",
  options: { rounds: count("rounds in which the nodes take turns", 8) },
  run: async ({ rounds }) => {
    const token = newToken();
    const folder = mkdtempSync(join(tmpdir(), "raft-kv-safeguards-"));
    const clusters: Cluster[] = [];
    try {
      const kinds = kindsWith(token, join(folder, "admin-token"));
      for (const { options } of kinds) {
        clusters.push(await startCluster({ nodes: 1, ...options }));
      }
      const compared = clusters.map((cluster, at) => ({ cluster, name: kinds[at]?.name ?? "" }));
      report(await costsOf(compared, { authorization: `Bearer ${token}` }, rounds));
      return 0;
    } finally {
      for (const cluster of clusters) {
        await cluster.endAll("SIGKILL");
        cluster.dispose();
      }
      rmSync(folder, { recursive: true, force: true });
    }
  },
});

function kindsWith(token: string, file: string) {
  writeFileSync(file, `${token}\n`, { mode: 0o600 });
  const tls = secured();
  const tokens = ["--admin-token-file", file];
  return [
    { name: "plain", options: {} },
    { name: "tokens", options: { flags: tokens } },
    { name: "TLS", options: tls },
    { name: "tokens and TLS", options: { ...tls, flags: [...tls.flags, ...tokens] } },
  ] as const;
}

type Headers = Readonly<Record<string, string>>;

interface Compared {
  readonly name: string;
  readonly cluster: Cluster;
}

/** The costs by request and kind of node, with one value per round. */
async function costsOf(compared: readonly Compared[], headers: Headers, rounds: number) {
  for (const { cluster } of compared) await firstWrite(`${cluster.urlOf(1)}/v1/kv/key`, headers);
  const costs = new Map<string, number[]>();
  // The first round is a warm-up.
  for (let round = 0; round <= rounds; round += 1) {
    for (const { cluster, name: kind } of compared) {
      for (const request of REQUESTS) {
        const micros = await costOf(cluster, request, headers);
        const name = `${request.method} ${kind}`;
        if (round === 0 || micros === undefined) continue;
        costs.set(name, [...(costs.get(name) ?? []), micros]);
      }
    }
  }
  return costs;
}

function report(costs: ReadonlyMap<string, readonly number[]>): void {
  for (const [name, each] of [...costs].toSorted(([one], [other]) => (one < other ? -1 : 1))) {
    const sorted = each.toSorted((one, other) => one - other);
    const [least = 0] = sorted;
    const middle = sorted[Math.floor(sorted.length / 2)] ?? 0;
    console.log(`${name.padEnd(20)} ${least.toFixed(0).padStart(5)} µs (${middle.toFixed(0)})`);
  }
}

async function firstWrite(url: string, headers: Headers): Promise<void> {
  await until({ what: "a node takes a write", limitMs: PATIENCE_MS }, async () => {
    const sent = fetch(url, { ...REQUESTS[0], headers });
    return (await sent.catch(() => undefined))?.ok === true ? true : undefined;
  });
}

/**
 * Returns undefined if the node paused and refused some requests, because that measurement is
 * meaningless.
 */
async function costOf(
  cluster: Cluster,
  request: (typeof REQUESTS)[number],
  headers: Headers,
): Promise<number | undefined> {
  const pids = [cluster.process(1).pid];
  const before = cpuMicrosOf(pids) ?? 0;
  const url = `${cluster.urlOf(1)}/v1/kv/key`;
  const sent = { url, headers, connections: CONNECTIONS, duration: SECONDS, ...request };
  const done = await autocannon(sent);
  assert.ok(done["2xx"] > 0, `${url} refused everything`);
  if (done.non2xx > 0) return undefined;
  return ((cpuMicrosOf(pids) ?? 0) - before) / done["2xx"];
}
