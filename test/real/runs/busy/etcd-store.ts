/** A cluster of etcd, which compacts its history every 5 s. A node is stopped by a kill. */
import { rm } from "node:fs/promises";
import * as z from "zod";
import { fillByGateway } from "../../../../loadtest/loads/requests.ts";
import { until } from "../../support/cluster-process.ts";
import { type Etcds, leaderOf, startEtcds } from "../../support/etcd/nodes.ts";
import { POLL_MS, type Store, saveSnapshot } from "./store.ts";

const FLAGS = [
  `--quota-backend-bytes=${8 * 1024 ** 3}`,
  "--auto-compaction-mode=periodic",
  "--auto-compaction-retention=5s",
];
const memberSchema = z.object({
  ID: z.string(),
  peerURLs: z.array(z.string()),
  clientURLs: z.array(z.string()).default([]),
});

export async function startEtcdStore(): Promise<Store> {
  const etcds = await startEtcds(3, FLAGS);
  const address = (node: number): string => etcds.endpoints[node] ?? "";
  return {
    kind: "etcd",
    connectionsMax: Number.POSITIVE_INFINITY,
    address,
    leader: () => leaderOf(etcds),
    fill: async ({ keys, valueBytes }) =>
      await fillByGateway(address(await leaderOf(etcds)), keys, valueBytes),
    stop: (node) => etcds.kill(node),
    start: (node) => etcds.start(node),
    wipe: async (node) => {
      await etcds.kill(node);
      await rm(etcds.directoryOf(node), { recursive: true, maxRetries: 5 });
    },
    replace: (node, limitSeconds) => replace(etcds, node, 1_000 * limitSeconds),
    backUp: (node, file, limitSeconds) => saveSnapshot(address(node), file, limitSeconds),
    countLogged: () => () => 0,
    assertAlive: () => etcds.assertAlive(),
    end: () => etcds.stop(),
  };
}

async function replace(etcds: Etcds, node: number, limitMs: number): Promise<void> {
  const signal = AbortSignal.timeout(limitMs);
  const url = `http://${etcds.endpoints[await leaderOf(etcds)]}/v3/cluster/member`;
  // etcd refuses each change until the change is safe.
  const call = (name: string, request: object): Promise<unknown> =>
    until({ what: `etcd accepts "member ${name}"`, limitMs, everyMs: POLL_MS }, async () => {
      const body = JSON.stringify(request);
      const response = await fetch(`${url}/${name}`, { method: "POST", body, signal });
      const answer: unknown = await response.json();
      return response.ok ? answer : undefined;
    });
  const { members } = z.object({ members: z.array(memberSchema) }).parse(await call("list", {}));
  const old = members.find(({ clientURLs }) =>
    clientURLs.includes(`http://${etcds.endpoints[node]}`),
  );
  if (old === undefined) throw new Error(`node ${node + 1} is no member`);
  await call("remove", { ID: old.ID });
  const added = await call("add", { peerURLs: old.peerURLs, isLearner: true });
  etcds.start(node, ["--initial-cluster-state=existing"]);
  await call("promote", { ID: z.object({ member: memberSchema }).parse(added).member.ID });
}
