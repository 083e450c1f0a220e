/**
 * Sends invalid bytes to a real cluster, and then checks it. The bytes of each connection depend
 * only on the seed and the number of the connection, not on the nodes' answers or their timing.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { residentBytesOf } from "../../../../loadtest/processes/cpu-time.ts";
import { SeededRandom } from "../../../../raft/index.ts";
import { callerOptions } from "../../../../server/replica/peer/security/encryption.ts";
import { findIdentity, NodeFileSystem } from "../../../../storage/index.ts";
import { Bystander } from "../../support/bystander/bystander.ts";
import { callGrpc } from "../../support/bystander/calls.ts";
import {
  type Cluster,
  clientOf,
  PATIENCE_MS,
  readAll,
  until,
  withCluster,
} from "../../support/cluster-process.ts";
import { EtcdClient } from "../../support/etcd/client.ts";
import { secured } from "../../support/secured.ts";
import { differenceOfWays } from "./both-ways.ts";
import { pick } from "./damage.ts";
import { etcdBytes } from "./etcd-bytes.ts";
import { exchange } from "./exchange.ts";
import { httpBytes } from "./http-bytes.ts";
import { type Insider, peerBytes } from "./peer-bytes.ts";
import { redisBytes } from "./redis-bytes.ts";

export interface FuzzOptions {
  readonly seed: number;
  /** Returns whether to make another connection after this many. */
  readonly goesOn: (connections: number) => boolean;
  /**
   * Whether all ports use TLS. Three of four connections then use it, too, and the others send
   * plain bytes.
   */
  readonly hasTls?: boolean;
}

export interface FuzzReport {
  readonly connections: number;
  /** How often each status occurred, for example `client 404`, `peer 401` or `redis ERR`. */
  readonly statuses: ReadonlyMap<string, number>;
  readonly growthMib: number;
  readonly problems: readonly string[];
}

const NODES = 3;
const HTTP_STATUS = /HTTP\/1\.1 (\d{3}) /gu;
const REDIS_ERROR = /^-([A-Z]+) /gmu;
const ANSWERS = {
  client: HTTP_STATUS,
  peer: HTTP_STATUS,
  redis: REDIS_ERROR,
  etcd: /HTTP\/1\.1 (\d{3}) |grpc-status\W(\d{1,2})/gu,
} as const;
const AT_ONCE = 8;
const READ_PAUSE_MS = 20;
/**
 * The limit for the growth of a node's memory. Most of it is garbage that has not been collected
 * yet.
 */
const GROWTH_MIB_MAX = 512;

export async function runFuzz(options: FuzzOptions): Promise<FuzzReport> {
  const { goesOn, hasTls = false } = options;
  const problems: string[] = [];
  const onLine = (id: number, line: string): void => {
    if (line.includes('"level":"error"')) problems.push(`node ${id} says ${line}`);
  };
  const statuses = new Map<string, number>();
  let connections = 0;
  let growthMib = 0;
  const tls = hasTls ? secured() : { flags: [] };
  const flags = hasTls ? [...tls.flags, "--peer-encryption", "accepted"] : [];
  await withCluster({ nodes: NODES, onLine, ...tls, flags, etcd: true }, async (cluster) => {
    await fill(cluster);
    const insider = insiderOf(cluster);
    await beginAsEtcd(cluster, hasTls);
    // Its client speaks without TLS.
    const endBystander = hasTls ? undefined : startBystander(cluster);
    const before = await contents(cluster);
    const memory = (): number[] =>
      cluster.nodes.map(({ id }) => residentBytesOf(cluster.process(id).pid) ?? 0);
    const memoryBefore = memory();
    const attack = async (): Promise<void> => {
      while (goesOn(connections)) {
        connections += 1;
        const attacked = await attackOnce(cluster, insider, options, connections);
        for (const status of attacked.statuses) {
          statuses.set(status, (statuses.get(status) ?? 0) + 1);
        }
        if (attacked.difference !== undefined) problems.push(`a node ${attacked.difference}`);
        cluster.assertAlive();
      }
    };
    await Promise.all(Array.from({ length: AT_ONCE }, attack));
    growthMib = Math.max(
      ...memory().map((bytes, at) => (bytes - (memoryBefore[at] ?? 0)) / 1024 ** 2),
    );
    problems.push(...((await endBystander?.()) ?? []));
    const after = await contents(cluster);
    if (after !== before) problems.push(`the nodes held ${before} and hold ${after}`);
    await assertServes(cluster);
  });
  for (const status of ["client 500", "peer 500", "etcd 500"]) {
    if (statuses.has(status)) problems.push(`an answer was ${status}`);
  }
  if (growthMib > GROWTH_MIB_MAX) problems.push(`a node took ${growthMib.toFixed(0)} MiB more`);
  return { connections, statuses, growthMib, problems };
}

/** Returns a function that ends its reads, all of which must succeed, and returns the problems. */
function startBystander({ nodes }: Cluster): () => Promise<readonly string[]> {
  const bystander = new Bystander();
  const clients = nodes.map(({ etcd }) => new EtcdClient(etcd));
  for (const client of clients) {
    bystander.repeat(async () => {
      const found = await callGrpc(client, "Range", { key: "seed/1", serializable: true });
      assert.match(JSON.stringify(found), /value 1/u);
    }, READ_PAUSE_MS);
  }
  return async () => {
    const { latenciesMs, errors } = await bystander.stop();
    for (const client of clients) client.close();
    if (latenciesMs.length + errors.length <= clients.length) return ["nobody looked on"];
    return [...new Set(errors)].map((error) => `a correct client of etcd got ${error}`);
  };
}

interface Attacked {
  /** Those of the responses on one connection. */
  readonly statuses: readonly string[];
  readonly difference: string | undefined;
}

async function attackOnce(
  cluster: Cluster,
  insider: Insider,
  { seed, hasTls = false }: FuzzOptions,
  connection: number,
): Promise<Attacked> {
  const random = new SeededRandom(seed * 1_000_003 + connection);
  const node = pick(random, cluster.nodes);
  const door = pick(random, ["client", "client", "peer", "redis", "etcd", "etcd"] as const);
  const { client, peerListen: peer, redis, etcd } = node;
  const address = { client, peer, redis, etcd }[door];
  const port = Number(address.split(":")[1]);
  const bytes =
    door === "peer"
      ? await peerBytes(random, port, node.id, insider)
      : { client: httpBytes, redis: redisBytes, etcd: etcdBytes }[door](random);
  const keys = door === "peer" ? callerOptions(insider.secret) : { rejectUnauthorized: false };
  const isSecure = hasTls && random.below(4) > 0;
  const secure = isSecure ? keys : undefined;
  const received = await exchange(random, port, bytes, secure);
  const statuses = Array.from(received.matchAll(ANSWERS[door]), ([, http, grpc]) => {
    return `${door} ${http ?? grpc}`;
  });
  const isCompared = door === "client" && random.below(4) === 0;
  const difference = isCompared ? await differenceOfWays(random, port, bytes, secure) : undefined;
  return { statuses, difference };
}

/** Writes values of different kinds, one of which is larger than the buffers of a socket. */
async function fill(cluster: Cluster): Promise<void> {
  const client = clientOf(cluster);
  await client.put("seed/large", "\u0001".repeat(500_000));
  for (let key = 0; key < 20; key += 1) await client.put(`seed/${key}`, `value ${key}`);
  await client.close();
}

/** The first call of etcd's clients changes the settings of the store, for good. */
async function beginAsEtcd(cluster: Cluster, hasTls: boolean): Promise<void> {
  for (const { etcd } of cluster.nodes) {
    const url = `${hasTls ? "https" : "http"}://${etcd}/v3/kv/range`;
    const signal = AbortSignal.timeout(PATIENCE_MS);
    const answer = await fetch(url, { method: "POST", body: '{"key":"YQ=="}', signal });
    assert.equal(answer.status, 200, await answer.text());
  }
}

function insiderOf(cluster: Cluster): Insider {
  const identities = cluster.nodes.map(({ directory }) => {
    const identity = findIdentity(new NodeFileSystem(), directory);
    assert(identity !== undefined);
    return identity;
  });
  return {
    secret: readFileSync(cluster.peerSecretFile, "utf8").trim(),
    clusterId: identities[0]?.clusterId ?? "",
    incarnations: identities.map(({ incarnation }) => incarnation),
  };
}

/** Returns a summary of the nodes' data when all of them have the same state. */
async function contents(cluster: Cluster): Promise<string> {
  await cluster.settled(PATIENCE_MS);
  await until({ what: "all nodes have one state", limitMs: PATIENCE_MS }, async () => {
    const all = await Promise.all(cluster.nodes.map(({ id }) => cluster.status(id)));
    const hashes = new Set(all.map((status) => JSON.stringify(status?.hash)));
    return hashes.size === 1 && all[0] !== undefined ? true : undefined;
  });
  const { revision, text } = await readAll(cluster, 1, 0);
  return `revision ${revision}, ${createHash("sha256").update(text).digest("hex")}`;
}

/** Writes and reads through each node, with a time limit. */
async function assertServes(cluster: Cluster): Promise<void> {
  for (const { id, client } of cluster.nodes) {
    const url = `${cluster.urlOf(id)}/v1/kv/after`;
    const signal = AbortSignal.timeout(PATIENCE_MS);
    const written = await fetch(url, { method: "PUT", body: client, signal });
    const read = await fetch(`${url}?raw`, { signal });
    assert.deepEqual([written.status, await read.text()], [200, client]);
  }
}
