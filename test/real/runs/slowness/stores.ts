/** Three nodes of raft-kv or of etcd with their default settings, behind one interface. */
import * as z from "zod";
import { startEtcd } from "../../../../loadtest/systems/peers.ts";
import { startCluster } from "../../support/cluster-process.ts";
import type { PeerProxies } from "./peer-proxies.ts";

export interface StoreNode {
  readonly pid: number;
  readonly client: string;
}

export interface Store {
  readonly leader: StoreNode;
  readonly nodes: readonly StoreNode[];
  /** The system calls in which the store waits for its disk. */
  readonly flushCalls: string;
  put(node: StoreNode, key: string, signal: AbortSignal): Promise<Response>;
  has(node: StoreNode, key: string): Promise<boolean>;
  term(node: StoreNode): Promise<number>;
  end(): void;
}

const ASK_MS = 30_000;

export async function startOurs(proxies: PeerProxies): Promise<Store> {
  const cluster = await startCluster({
    nodes: 3,
    standBefore: (_id, listen) => proxies.standBefore(listen),
  });
  const nodes = cluster.nodes.map(({ id, client }) => ({ client, pid: cluster.process(id).pid }));
  const { nodeId } = await cluster.settled();
  return {
    nodes,
    leader: nodeAt(nodes, cluster.node(nodeId).client),
    // The log is opened with O_DSYNC. Writes to other files are delayed, too, unlike those of etcd.
    flushCalls: "pwrite64,fsync,fdatasync",
    put: ({ client }, key, signal) =>
      fetch(`http://${client}/v1/kv/${key}`, { method: "PUT", body: "1", signal }),
    has: async (node, key) => (await ask(node, `/v1/kv/${key}`)) !== undefined,
    term: async (node) => z.object({ term: z.int() }).parse(await ask(node, "/v1/status")).term,
    end: () => cluster.dispose(),
  };
}

export async function startTheirs(proxies: PeerProxies): Promise<Store> {
  const etcd = await startEtcd(undefined, { standBefore: (listen) => proxies.standBefore(listen) });
  const nodes = etcd.pids().map((pid, at) => ({ pid, client: etcd.clients[at] ?? "" }));
  const bodyOf = (key: string): string => JSON.stringify({ key: btoa(key), value: btoa("1") });
  const range = z.object({ count: z.string().optional() });
  const status = z.object({ raftTerm: z.coerce.number() });
  return {
    nodes,
    leader: nodeAt(nodes, await etcd.address("gateway")),
    flushCalls: "fsync,fdatasync",
    put: ({ client }, key, signal) =>
      fetch(`http://${client}/v3/kv/put`, { method: "POST", body: bodyOf(key), signal }),
    has: async (node, key) =>
      range.parse(await ask(node, "/v3/kv/range", bodyOf(key))).count === "1",
    term: async (node) => status.parse(await ask(node, "/v3/maintenance/status", "{}")).raftTerm,
    end: () => etcd.end(),
  };
}

function nodeAt(nodes: readonly StoreNode[], address: string): StoreNode {
  const node = nodes.find(({ client }) => client === address);
  if (node === undefined) throw new Error(`there is no node at ${address}`);
  return node;
}

/** Returns undefined for the status 404. */
export async function ask({ client }: StoreNode, path: string, body?: string): Promise<unknown> {
  const request = body === undefined ? {} : { method: "POST", body };
  const signal = AbortSignal.timeout(ASK_MS);
  const response = await fetch(`http://${client}${path}`, { ...request, signal });
  const text = await response.text();
  if (response.status === 404) return undefined;
  if (!response.ok) throw new Error(`${path} got the status ${response.status}: ${text}`);
  return JSON.parse(text);
}
