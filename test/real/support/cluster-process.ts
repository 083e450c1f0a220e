/**
 * Real clusters for tests: compiled servers on free ports, with their own directory. This adds
 * helpers for tests to the general launcher. Everything that is started here ends with the test
 * file, even if that fails.
 */
import { fileURLToPath } from "node:url";
import { listResponseSchema, recordSchema } from "../../../clients/contract.ts";
import { KvClient } from "../../../clients/index.ts";
import {
  type Cluster,
  type ClusterOptions,
  createCluster,
} from "../../../loadtest/processes/cluster.ts";
import { type Patience, until } from "../../../loadtest/processes/until.ts";
import { isThisBuild, serverScript } from "./compiled.mjs";
import { freezeAndResume, killAndRestart } from "./outages.ts";

export type { Cluster, ClusterNode } from "../../../loadtest/processes/cluster.ts";
export { NeverHappenedError, until } from "../../../loadtest/processes/until.ts";
export { serverScript } from "./compiled.mjs";

export const ROOT = fileURLToPath(new URL("../../..", import.meta.url));

/** A timeout for events that take much less than a second on an idle machine. */
export const PATIENCE_MS = 20_000;
const READY_TIMEOUT_MS = 1_000;
/**
 * Flags for a test that needs its leader to stay. On a busy machine, a process can stall for longer
 * than the default timeout.
 */
export const STEADY_LEADER: readonly string[] = ["--election-timeout-ms", "2000"];

export type TestClusterOptions = Omit<ClusterOptions, "script">;

/** Starts all nodes, without waiting until they are ready. */
export async function startCluster(options: TestClusterOptions): Promise<Cluster> {
  const cluster = await createCluster({ ...options, script: serverScript() });
  cluster.startAll();
  return cluster;
}

/** Runs `use` on a cluster whose nodes all serve, and removes it afterwards. */
export async function withCluster<Result>(
  options: TestClusterOptions,
  use: (cluster: Cluster) => Promise<Result>,
): Promise<Result> {
  const cluster = await startCluster(options);
  try {
    await cluster.settled(PATIENCE_MS);
    const result = await use(cluster);
    cluster.assertAlive();
    return result;
  } finally {
    await cluster.endAll("SIGKILL");
    cluster.dispose();
  }
}

/** Another build may be a release that has no route for batches. */
export function takesBatches(cluster: Cluster): boolean {
  return cluster.nodes.every(({ id }) => isThisBuild(cluster.buildOf(id)));
}

/** `onRequest` is called with the URL of each request. */
export function clientOf(cluster: Cluster, onRequest?: (url: string) => void): KvClient {
  const endpoints = cluster.nodes.map(({ id }) => cluster.urlOf(id));
  const batch = takesBatches(cluster);
  if (onRequest === undefined) return new KvClient({ endpoints, batch });
  return new KvClient({
    endpoints,
    batch,
    fetch: (url, init) => {
      onRequest(url);
      return fetch(url, init);
    },
  });
}

export interface HttpAnswer {
  readonly status: number;
  readonly headers: Headers;
  readonly body: string;
}

/** Sends one request to one node, without retries. Rejects if there is no answer. */
export async function ask(
  cluster: Cluster,
  id: number,
  path: string,
  init: RequestInit = {},
): Promise<HttpAnswer> {
  const response = await fetch(`${cluster.urlOf(id)}${path}`, {
    signal: AbortSignal.timeout(PATIENCE_MS),
    ...init,
  });
  return { status: response.status, headers: response.headers, body: await response.text() };
}

/** Waits until every node reports that it is ready. Throws if one died unexpectedly. */
export async function everybodyReady(
  cluster: Cluster,
  patience: Omit<Patience, "what"> = { limitMs: PATIENCE_MS },
): Promise<void> {
  await until({ what: "every node is ready", ...patience }, async () => {
    cluster.assertAlive();
    const ready = await Promise.all(cluster.endpoints.map(isReady));
    return ready.every(Boolean) ? true : undefined;
  });
}

/** Waits for a line of a node's log, which may arrive later than the effect that it reports. */
export async function untilLogged(cluster: Cluster, id: number, text: string): Promise<void> {
  await until({ what: `node ${id} logs "${text}"`, limitMs: PATIENCE_MS }, () =>
    cluster.process(id).lines.find((line) => line.includes(text)),
  );
}

async function isReady(client: string): Promise<boolean> {
  try {
    const signal = AbortSignal.timeout(READY_TIMEOUT_MS);
    const response = await fetch(`http://${client}/readyz`, { signal });
    await response.arrayBuffer();
    return response.ok;
  } catch {
    return false;
  }
}

/** Reads from a node's own state. Repeats the request while the node is behind `minRevision`. */
async function readOwnState(
  cluster: Cluster,
  id: number,
  path: string,
  minRevision = 0,
): Promise<string> {
  const joint = path.includes("?") ? "&" : "?";
  const query = `${joint}consistency=stale&minRevision=${minRevision}`;
  const what = `node ${id} has revision ${minRevision} in its own state`;
  return await until({ what, limitMs: PATIENCE_MS }, async () => {
    cluster.assertAlive();
    const answer = await ask(cluster, id, path + query).catch(() => undefined);
    if (answer === undefined || answer.status === 503) return undefined;
    if (answer.status !== 200) throw new Error(`${path}${query}: ${answer.status} ${answer.body}`);
    return answer.body;
  });
}

export async function readOwnRecord(
  cluster: Cluster,
  id: number,
  key: string,
  minRevision: number,
) {
  const path = `/v1/kv/${encodeURIComponent(key)}`;
  return recordSchema.parse(JSON.parse(await readOwnState(cluster, id, path, minRevision)));
}

export interface OwnState {
  readonly revision: number;
  /** The items of all pages as the node sent them. Of an expiry, only its presence remains. */
  readonly text: string;
  readonly records: ReadonlyMap<string, OwnRecord>;
}

export interface OwnRecord {
  readonly value: unknown;
  readonly version: number;
}

/** A node computes these two fields from its clocks, at the time of each answer. */
function withoutTimeLeft(name: string, value: unknown): unknown {
  return name === "ttlMs" || name === "expiresAt" ? true : value;
}

/** Returns all data in a node's own state, once that has reached `minRevision`. */
export async function readAll(
  cluster: Cluster,
  id: number,
  minRevision: number,
): Promise<OwnState> {
  const records = new Map<string, OwnRecord>();
  const pages: string[] = [];
  let query = "limit=10000";
  for (;;) {
    const body = await readOwnState(cluster, id, `/v1/kv?${query}`, minRevision);
    const { items, revision, cursor } = listResponseSchema.parse(JSON.parse(body));
    for (const { key, value, version } of items) records.set(key, { value, version });
    pages.push(JSON.stringify(items, withoutTimeLeft));
    if (cursor === undefined) return { revision, text: pages.join("\n"), records };
    query = `limit=10000&cursor=${encodeURIComponent(cursor)}`;
  }
}

/** Kills the leader of three nodes, or stops it until another leads. Resolves when all are back. */
export async function disturbLeader(
  cluster: Cluster,
  signal: "SIGKILL" | "SIGSTOP",
  limitMs: number,
): Promise<void> {
  const { nodeId } = await cluster.leader(PATIENCE_MS);
  const anotherLeads = (): Promise<true> =>
    until({ what: "another node leads", limitMs }, async () => {
      const leaderId = (await cluster.status((nodeId % 3) + 1))?.leaderId;
      return leaderId && leaderId !== nodeId ? true : undefined;
    });
  if (signal === "SIGKILL") await killAndRestart(cluster, [nodeId]);
  else await freezeAndResume(cluster, [nodeId], anotherLeads);
  await cluster.settled(limitMs);
}
