/**
 * A real cluster on this machine, with a server process, free ports and a directory for each node.
 * This class starts nodes, sends signals and asks for their status. Faults of links and disks are
 * the business of the tests.
 *
 * - `dispose`, or the end of this process, kills all remaining processes and removes the directory.
 * - If a node dies unexpectedly, the next check throws an error.
 */
import { randomBytes } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type StatusResponse, statusResponseSchema } from "../../clients/contract.ts";
import { freePorts } from "./free-ports.ts";
import { describeExit, type Exit, ServiceProcess } from "./service-process.ts";
import { until } from "./until.ts";

export interface ClusterOptions {
  /** The path of the compiled server. */
  readonly script: string;
  readonly nodes: number;
  /** More flags for every node. */
  readonly flags?: readonly string[];
  /** Flags for Node.js itself. */
  readonly nodeFlags?: readonly string[];
  /** A directory for the nodes' data, which is kept. Default: a temporary one, which is removed. */
  readonly directory?: string;
  /**
   * The scheme of the nodes' client addresses; "https" if `flags` set a certificate. Default: http.
   */
  readonly scheme?: "http" | "https";
  /** For the nodes' status, if `flags` turn tokens on. */
  readonly token?: string;
  /**
   * Places a proxy in front of a node's peer port. Resolves with the address for the other nodes.
   */
  readonly standBefore?: (id: number, peerListen: string, freePort: number) => Promise<string>;
  /** Gives each node a host of its own, instead of the loopback address of this machine. */
  readonly hosts?: NodeHosts;
  /** Whether the nodes also serve clients of etcd. Releases before that do not know the flag. */
  readonly etcd?: boolean;
  /** The same for Sentinel ports. */
  readonly sentinel?: boolean;
  /** Whether to pass the path of the secret to the nodes, which otherwise find it by themselves. */
  readonly namesSecret?: boolean;
  /** Called with every line that a node writes. */
  readonly onLine?: (id: number, line: string) => void;
}

export interface NodeHosts {
  address(id: number): string;
  /** Returns the command that runs another command on this host. */
  enter(id: number): readonly string[];
}

export interface ClusterNode {
  readonly id: number;
  /** `host:port` for clients. `peer` is the same for the other nodes. */
  readonly client: string;
  readonly redis: string;
  readonly sentinel: string;
  readonly etcd: string;
  readonly peer: string;
  /** The address at which the node listens for peers; differs from `peer` if there is a proxy. */
  readonly peerListen: string;
  readonly directory: string;
}

interface Answer {
  readonly isOk: boolean;
  readonly body: unknown;
}

/** How many ports a node needs, with one for a proxy. */
const PORTS = 6;
const STATUS_TIMEOUT_MS = 500;
const START_LIMIT_MS = 20_000;
const STOP_LIMIT_MS = 30_000;
/** The number of log lines per node that are shown if a cluster does not become ready. */
const LINES_SHOWN = 20;

export async function createCluster(options: ClusterOptions): Promise<Cluster> {
  const directory = options.directory ?? mkdtempSync(join(tmpdir(), "raft-kv-cluster-"));
  const ports = await freePorts(PORTS * options.nodes);
  const nodes: ClusterNode[] = [];
  for (let id = 1; id <= options.nodes; id += 1) {
    const [client, peerPort, redis, sentinel, etcd, spare = 0] = ports.slice(PORTS * (id - 1));
    const address = options.hosts?.address(id) ?? "127.0.0.1";
    const peerListen = `${address}:${peerPort}`;
    nodes.push({
      id,
      client: `${address}:${client}`,
      redis: `${address}:${redis}`,
      sentinel: `${address}:${sentinel}`,
      etcd: `${address}:${etcd}`,
      peer: (await options.standBefore?.(id, peerListen, spare)) ?? peerListen,
      peerListen,
      directory: join(directory, `node${id}`),
    });
  }
  return new Cluster(options, nodes, directory);
}

export class Cluster {
  readonly nodes: readonly ClusterNode[];
  /**
   * The first node that starts creates this file. For nodes on separate hosts, the cluster creates
   * it, as an operator would.
   */
  readonly peerSecretFile: string;
  readonly #options: ClusterOptions;
  /** The directory to remove at the end, or undefined if it is to be kept. */
  readonly #temporary: string | undefined;
  readonly #processes = new Map<number, ServiceProcess>();
  /** The servers of the nodes that run another build than the others. */
  readonly #builds = new Map<number, string>();
  /** Why the last request for a node's status got no answer. */
  readonly #silences = new Map<number, string>();
  /** The processes that were told, or are expected, to end. */
  readonly #wasAsked = new WeakSet<ServiceProcess>();
  readonly #dispose = (): void => this.dispose();
  #hasSettled = false;

  constructor(options: ClusterOptions, nodes: readonly ClusterNode[], directory: string) {
    this.#options = options;
    this.#temporary = options.directory === undefined ? directory : undefined;
    this.peerSecretFile = join(directory, "peer-secret");
    if (options.hosts !== undefined) {
      mkdirSync(directory, { recursive: true });
      writeFileSync(this.peerSecretFile, randomBytes(32).toString("base64"), { mode: 0o600 });
    }
    this.nodes = nodes;
    process.once("exit", this.#dispose);
  }

  get endpoints(): readonly string[] {
    return this.nodes.map(({ client }) => client);
  }

  get running(): readonly ClusterNode[] {
    return this.nodes.filter(({ id }) => this.#processes.get(id)?.isRunning === true);
  }

  node(id: number): ClusterNode {
    const node = this.nodes.find((each) => each.id === id);
    if (node === undefined) throw new Error(`there is no node ${id}`);
    return node;
  }

  /** Returns the URL for clients. */
  urlOf(id: number): string {
    return `${this.#options.scheme ?? "http"}://${this.node(id).client}`;
  }

  /** Returns the last process that was started for a node. */
  process(id: number): ServiceProcess {
    const process = this.#processes.get(id);
    if (process === undefined) throw new Error(`node ${id} was never started`);
    return process;
  }

  /** Starts a node. `flags`, and `nodeFlags` for Node.js itself, apply to this process only. */
  start(
    id: number,
    flags: readonly string[] = [],
    nodeFlags: readonly string[] = [],
  ): ServiceProcess {
    const { client, redis, sentinel, etcd, peerListen, directory } = this.node(id);
    if (this.#processes.get(id)?.isRunning) throw new Error(`node ${id} runs already`);
    const members = this.nodes.map((node) => `${node.id}=${node.peer}/${node.client}`).join(",");
    const service = new ServiceProcess({
      name: `node${id}`,
      enter: this.#options.hosts?.enter(id) ?? [],
      nodeFlags: [...(this.#options.nodeFlags ?? []), ...nodeFlags],
      script: this.buildOf(id),
      args: [
        "server",
        "--id",
        String(id),
        ...(flags.includes("--join") ? [] : ["--cluster", members]),
        "--data",
        directory,
        "--listen",
        client,
        "--peer-listen",
        peerListen,
        "--redis-listen",
        redis,
        ...(this.#options.sentinel === true ? ["--sentinel-listen", sentinel] : []),
        ...(this.#options.etcd === true ? ["--etcd-listen", etcd] : []),
        "--log-format",
        "json",
        ...(this.#options.namesSecret === false ? [] : ["--peer-secret-file", this.peerSecretFile]),
        ...(this.#options.flags ?? []),
        ...flags,
      ],
      onLine: (line) => this.#options.onLine?.(id, line),
    });
    this.#processes.set(id, service);
    return service;
  }

  /**
   * Sets the build that the node runs from its next start. Undefined means the build of the
   * cluster.
   */
  install(id: number, script: string | undefined): void {
    if (script === undefined) this.#builds.delete(id);
    else this.#builds.set(id, script);
  }

  buildOf(id: number): string {
    return this.#builds.get(id) ?? this.#options.script;
  }

  startAll(): void {
    for (const { id } of this.nodes) this.start(id);
  }

  /** Sends a signal that ends the node, and waits for its exit. */
  async end(id: number, signal: "SIGTERM" | "SIGINT" | "SIGKILL"): Promise<Exit> {
    const service = this.process(id);
    this.#wasAsked.add(service);
    service.signal(signal);
    return await until({ what: `node ${id} ends on ${signal}`, limitMs: STOP_LIMIT_MS }, () =>
      withExit(service),
    );
  }

  /** Waits for a node that exits by itself. */
  async ends(id: number): Promise<Exit> {
    const service = this.process(id);
    this.#wasAsked.add(service);
    const patience = { what: `node ${id} ends by itself`, limitMs: STOP_LIMIT_MS };
    return await until(patience, () => withExit(service));
  }

  async endAll(signal: "SIGTERM" | "SIGINT" | "SIGKILL"): Promise<readonly Exit[]> {
    return await Promise.all(this.running.map(({ id }) => this.end(id, signal)));
  }

  /** Throws an error with the last log lines if a node died unexpectedly. */
  assertAlive(): void {
    for (const service of this.#processes.values()) {
      if (service.exit === undefined || this.#wasAsked.has(service)) continue;
      const how = describeExit(service.exit);
      throw new Error(`${service.name} ${how} unasked:\n${service.lastWords()}`);
    }
  }

  /** Returns the node's status, or undefined if it does not answer. */
  async status(id: number): Promise<StatusResponse | undefined> {
    const answer = await this.#get(id, "/v1/status");
    // A node refuses every token until it has applied the admin's.
    return answer?.isOk === true ? statusResponseSchema.parse(answer.body) : undefined;
  }

  async #get(id: number, path: string): Promise<Answer | undefined> {
    const { token } = this.#options;
    try {
      const response = await fetch(`${this.urlOf(id)}${path}`, {
        headers: token === undefined ? {} : { Authorization: `Bearer ${token}` },
        signal: AbortSignal.timeout(STATUS_TIMEOUT_MS),
      });
      return { isOk: response.ok, body: await response.json() };
    } catch (error) {
      const cause = error instanceof Error ? (error.cause ?? error) : error;
      this.#silences.set(id, String(cause));
      return undefined;
    }
  }

  /** Waits for a leader that a majority of all nodes follows, including itself. */
  async leader(limitMs = START_LIMIT_MS): Promise<StatusResponse> {
    return await until({ what: "a majority follows a leader", limitMs }, async () => {
      this.assertAlive();
      const answers = await Promise.all(this.running.map(({ id }) => this.status(id)));
      const statuses = answers.filter((answer) => answer !== undefined);
      const leader = statuses
        .filter(({ role }) => role === "leader")
        .reduce<StatusResponse | undefined>(newer, undefined);
      if (leader === undefined) return undefined;
      const followers = statuses.filter(
        ({ term, leaderId }) => term === leader.term && leaderId === leader.nodeId,
      );
      return followers.length > this.nodes.length / 2 ? leader : undefined;
    });
  }

  /**
   * Waits until every running node follows the leader, so that all of them can serve requests. In a
   * new cluster they must also be ready, because a late founder has no vote until it has caught up.
   */
  async settled(limitMs = START_LIMIT_MS): Promise<StatusResponse> {
    const what = this.#hasSettled ? "every node follows the leader" : "every founder is ready";
    try {
      return await until({ what, limitMs }, async () => {
        const leader = await this.leader(limitMs);
        const statuses = await Promise.all(this.running.map(({ id }) => this.status(id)));
        const follow = (status: StatusResponse | undefined): boolean =>
          status?.term === leader.term && status.leaderId === leader.nodeId;
        if (!statuses.every(follow)) return undefined;
        this.#hasSettled ||= await this.#areReady();
        return this.#hasSettled ? leader : undefined;
      });
    } catch (error) {
      const seen = await Promise.all(this.running.map(({ id }) => this.#describe(id)));
      throw new Error([String(error), ...seen].join("\n"), { cause: error });
    }
  }

  async #areReady(): Promise<boolean> {
    const answers = await Promise.all(this.running.map(({ id }) => this.#get(id, "/readyz")));
    return answers.every((answer) => answer?.isOk === true);
  }

  async #describe(id: number): Promise<string> {
    const status = await this.status(id);
    const standing =
      status === undefined
        ? `does not answer (${this.#silences.get(id)})`
        : `${status.role} in term ${status.term}, leader ${status.leaderId}`;
    return [`node ${id}: ${standing}`, ...this.process(id).lines.slice(-LINES_SHOWN)].join("\n  ");
  }

  /** Kills the remaining processes and removes the temporary directory. */
  dispose(): void {
    process.removeListener("exit", this.#dispose);
    for (const service of this.#processes.values()) {
      this.#wasAsked.add(service);
      // SIGKILL also ends a process that is stopped by SIGSTOP.
      if (service.isRunning) service.signal("SIGKILL");
    }
    if (this.#temporary === undefined) return;
    rmSync(this.#temporary, { recursive: true, force: true, maxRetries: 5 });
  }
}

function newer(a: StatusResponse | undefined, b: StatusResponse): StatusResponse {
  return a !== undefined && a.term > b.term ? a : b;
}

async function withExit(service: ServiceProcess): Promise<Exit | undefined> {
  if (service.exit === undefined) return undefined;
  return await service.ended;
}
