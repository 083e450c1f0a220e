/** Sends the same HTTP requests to this build and to another, and compares the answers. */
import assert from "node:assert/strict";
import { count, onOff, path, program, seed } from "../../../loadtest/options.ts";
import { type Cluster, createCluster } from "../../../loadtest/processes/cluster.ts";
import { SeededRandom } from "../../../raft/index.ts";
import { PATIENCE_MS, serverScript, until } from "../support/cluster-process.ts";
import { ANNOUNCED, alike, withoutAdded } from "./http-answers/announced.ts";
import { byAdmin, ComparedNode } from "./http-answers/compared-node.ts";
import { generate, sharedWith } from "./http-answers/requests.ts";

const SETUP = [
  ["PUT", "/v1/kv/a", "1"],
  ["POST", "/v1/tokens", '{"name":"admin","admin":true}'],
  ["POST", "/v1/tokens", '{"name":"user","roles":[{"prefix":"a","may":["read","write","lock"]}]}'],
  ["PATCH", "/v1/cluster/settings", '{"tokensRequired":true,"history":"9h","answersKept":"1h"}'],
] as const;

/** The journal's answers depend on the time of a snapshot, which each build chooses. */
const WHOLE_LOG = ["--snapshot-every-entries", "1000000"];

/** A node that founded its cluster alone would refuse every new member, even in a dry run. */
async function restartWithJoinLine(cluster: Cluster): Promise<void> {
  const { clusterId } = await cluster.settled();
  const { peer, client } = cluster.node(1);
  await cluster.end(1, "SIGTERM");
  cluster.start(1, ["--join", `1=${peer}/${client}@${clusterId}`]);
  await cluster.settled();
}

async function start(script: string, flags: readonly string[]): Promise<ComparedNode> {
  const cluster = await createCluster({ script, nodes: 1, flags: [...WHOLE_LOG, ...flags] });
  cluster.startAll();
  await cluster.settled();
  const node = new ComparedNode(cluster.urlOf(1));
  // A new cluster raises its feature level after its first answers, and this setting needs that.
  const probe = byAdmin("PATCH", "/v1/cluster/settings", '{"commandElementsMax":200000}');
  const patience = { what: "the feature level rose", limitMs: PATIENCE_MS };
  await until(patience, async () => (await node.ask(probe)).startsWith("200") || undefined);
  await restartWithJoinLine(cluster);
  for (const [method, path, body] of SETUP) {
    assert.match(await node.ask(byAdmin(method, path, body)), /^20/u);
  }
  return node;
}

function shortened(text = ""): string {
  return text.replace(/(.)\1{20,}/gu, "$1…").slice(0, 600);
}

export const RUN = program({
  details: "Ends with code 1 if a status, a header or a field differs. Messages may differ.",
  options: {
    beside: path("FILE", "the raft-kv.cjs of the other build (this build)"),
    requests: count("requests for each node", 20_000),
    hono: onOff("switch the fast path of this build off"),
    seed: seed(),
  },
  run: async ({ beside, requests, hono, seed }) => {
    console.log(`http-answers: seed ${seed}`);
    const random = new SeededRandom(seed);
    const other = await start(beside ?? serverScript(), []);
    const own = await start(serverScript(), ["--http-fast-path", hono ? "off" : "on"]);
    const declared = sharedWith(await other.document());
    const announced = beside === undefined ? [] : ANNOUNCED;
    const statuses: Record<string, number> = {};
    let differences = 0;
    let leftOut = 0;
    for (let done = 0; done < requests; done += 1) {
      const sent = await alike(generate(random, declared), announced, other);
      if (sent === undefined) {
        leftOut += 1;
        continue;
      }
      const ask = async (node: ComparedNode): Promise<string> =>
        withoutAdded(await node.ask(sent), sent, announced);
      const [expected, actual] = await Promise.all([ask(other), ask(own)]);
      const status = actual.slice(0, 3);
      statuses[status] = (statuses[status] ?? 0) + 1;
      if (actual === expected) continue;
      differences += 1;
      console.log(`DIFFERS: ${shortened(JSON.stringify(sent))}`);
      console.log(`other: ${shortened(expected)}\nthis:  ${shortened(actual)}`);
    }
    console.log(`${leftOut} requests were left out for announced changes`);
    console.log(
      `${differences} of ${requests - leftOut} answers differ; ${JSON.stringify(statuses)}`,
    );
    return differences === 0 ? 0 : 1;
  },
});
