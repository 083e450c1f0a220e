/**
 * The two kinds of clusters with etcd's API, behind one interface: a real etcd, and this store. A
 * run that works with the first one shows what the second one must do.
 */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import * as z from "zod";
import { freePorts } from "../../../../loadtest/processes/free-ports.ts";
import { findProgram, Program } from "../../../../loadtest/processes/program.ts";
import { type Cluster, PATIENCE_MS, startCluster, until } from "../cluster-process.ts";

/** Kubernetes can keep all cores busy while a node starts. */
const START_LIMIT_MS = 3 * PATIENCE_MS;
const ASK_EVERY_MS = 50;
const ASK_TIMEOUT_MS = 1_000;

export interface Nodes {
  /** `host:port` of each node, for clients of etcd. */
  readonly endpoints: readonly string[];
  /** Ends the node at this position without warning. */
  kill(at: number): Promise<void>;
  /** Starts it again with its data. */
  start(at: number): void;
  /** Throws an error if a node died unexpectedly. */
  assertAlive(): void;
  stop(): void;
}

/** The program that the variable ETCD names, or the one in the PATH. */
function findEtcd(): string | undefined {
  const named = process.env["ETCD"];
  return named === undefined ? findProgram("etcd") : findProgram(basename(named), dirname(named));
}

/** Undefined if there is no etcd. */
export function etcdVersion(): string | undefined {
  const file = findEtcd();
  const text = file === undefined ? "" : spawnSync(file, ["--version"]).stdout.toString();
  return /Version: ([\d.]+)/u.exec(text)?.[1];
}

/** Returns why random calls cannot be compared with etcd here, or undefined if they can. */
export function whyNotCompared(): string | undefined {
  const version = etcdVersion() ?? "none";
  const [major = 0, minor = 0, patch = 0] = version.split(".").map(Number);
  const isNew = major === 3 && (minor > 5 || (minor === 5 && patch >= 13));
  return isNew ? undefined : `needs etcd 3.5.13 or later; found ${version}`;
}

export interface Etcds extends Nodes {
  /** `flags` apply to this process only. */
  start(at: number, flags?: readonly string[]): void;
  directoryOf(at: number): string;
}

export async function startEtcds(count: number, flags: readonly string[] = []): Promise<Etcds> {
  const file = findEtcd();
  if (file === undefined) throw new Error("there is no etcd");
  const directory = mkdtempSync(join(tmpdir(), "raft-kv-etcd-"));
  const ports = await freePorts(2 * count);
  const members = Array.from({ length: count }, (_, at) => ({
    name: `etcd${at + 1}`,
    client: `127.0.0.1:${ports[2 * at]}`,
    peer: `http://127.0.0.1:${ports[2 * at + 1]}`,
  }));
  const cluster = members.map(({ name, peer }) => `${name}=${peer}`).join(",");
  const programs = new Map<number, Program>();
  const directoryOf = (at: number): string => join(directory, `etcd${at + 1}`);
  const start = (at: number, ownFlags: readonly string[] = []): void => {
    const { name, client, peer } = members[at] ?? { name: "", client: "", peer: "" };
    const args = [
      "--name",
      name,
      "--data-dir",
      directoryOf(at),
      "--log-level",
      "error",
      "--listen-client-urls",
      `http://${client}`,
      "--advertise-client-urls",
      `http://${client}`,
      "--listen-peer-urls",
      peer,
      "--initial-advertise-peer-urls",
      peer,
      "--initial-cluster",
      cluster,
      ...flags,
      ...ownFlags,
    ];
    programs.set(at, new Program({ file, args, directory }));
  };
  for (const at of members.keys()) start(at);
  const nodes: Etcds = {
    directoryOf,
    endpoints: members.map(({ client }) => client),
    kill: (at) => {
      programs.get(at)?.end();
      programs.delete(at);
      return Promise.resolve();
    },
    start,
    assertAlive: () => {
      for (const program of programs.values()) program.assertAlive();
    },
    stop: () => {
      for (const program of programs.values()) program.end();
      rmSync(directory, { recursive: true, force: true, maxRetries: 5 });
    },
  };
  await leaderOf(nodes);
  return nodes;
}

export async function startOurs(count: number, flags: readonly string[] = []): Promise<Nodes> {
  const cluster: Cluster = await startCluster({ nodes: count, etcd: true, flags });
  await cluster.settled(START_LIMIT_MS);
  const idOf = (at: number): number => cluster.nodes[at]?.id ?? 0;
  return {
    endpoints: cluster.nodes.map(({ etcd }) => etcd),
    kill: async (at) => {
      await cluster.end(idOf(at), "SIGKILL");
    },
    start: (at) => {
      cluster.start(idOf(at));
    },
    assertAlive: () => cluster.assertAlive(),
    stop: () => cluster.dispose(),
  };
}

const statusSchema = z.object({
  header: z.object({ member_id: z.string() }),
  leader: z.string().optional(),
});

const PATIENCE = { limitMs: START_LIMIT_MS, everyMs: ASK_EVERY_MS };

/** Waits for a leader, and returns its position. */
export async function leaderOf(nodes: Nodes): Promise<number> {
  return await until({ what: "there is a leader", ...PATIENCE }, async () => {
    const standings = await standingsOf(nodes);
    const leads = (standing: Standing | undefined): boolean =>
      standing !== undefined && standing.leader === standing.member;
    const at = standings.findIndex(leads);
    return at === -1 ? undefined : at;
  });
}

/**
 * Waits until every node follows the same leader. While one is still starting, the cluster cannot
 * lose another one.
 */
export async function everybodyFollows(nodes: Nodes): Promise<void> {
  await until({ what: "every node follows the leader", ...PATIENCE }, async () => {
    const standings = await standingsOf(nodes);
    const [first] = standings;
    const isSame = standings.every((standing) => standing?.leader === first?.leader);
    return first !== undefined && isSame ? true : undefined;
  });
}

interface Standing {
  readonly member: string;
  readonly leader: string;
}

function standingsOf(nodes: Nodes): Promise<readonly (Standing | undefined)[]> {
  nodes.assertAlive();
  return Promise.all(nodes.endpoints.map(standingOf));
}

/** Undefined for a node that knows no leader. */
async function standingOf(endpoint: string): Promise<Standing | undefined> {
  try {
    const response = await fetch(`http://${endpoint}/v3/maintenance/status`, {
      method: "POST",
      body: "{}",
      signal: AbortSignal.timeout(ASK_TIMEOUT_MS),
    });
    const { header, leader } = statusSchema.parse(await response.json());
    return leader === undefined ? undefined : { member: header.member_id, leader };
  } catch {
    // The node is starting or dead.
    return undefined;
  }
}
