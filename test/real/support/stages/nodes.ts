/**
 * Three real nodes with sockets and disks, within this process, so that a test can hold one of them
 * at the moment at which it logs an event.
 */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { promisify } from "node:util";
import { freePorts } from "../../../../loadtest/processes/free-ports.ts";
import type { Envelope } from "../../../../raft/index.ts";
import { newToken } from "../../../../server/api/access/token.ts";
import type { NodeGateway } from "../../../../server/api/gateway.ts";
import { loadServerConfig } from "../../../../server/node/settings/config.ts";
import { type RunningNode, startNode } from "../../../../server/node/start-node.ts";
import { createLoggerOn } from "../../../../server/platform/logger.ts";
import { PeerTransport, type ReplicaMessage } from "../../../../server/replica/peer/index.ts";
import { PATIENCE_MS, serverScript, until } from "../cluster-process.ts";

/** This may build the command, which would hold the nodes of this process. */
const SCRIPT = serverScript();

export const IDS = [1, 2, 3] as const;

/** `setting`: an admin has set `tokens=on`. `file`: the nodes have `--admin-token-file`. */
export type Tokens = "off" | "setting" | "file";

export interface Addresses {
  readonly peer: string;
  readonly http: string;
  readonly redis: string;
  readonly etcd: string;
}

export async function eventually(what: string, isSo: () => Promise<boolean> | boolean) {
  await until({ what, limitMs: PATIENCE_MS }, async () => (await isSo()) || undefined);
}

export class Nodes {
  readonly context: TestContext;
  readonly tokens: Tokens;
  readonly directory = mkdtempSync(join(tmpdir(), "raft-kv-stages-"));
  readonly adminToken = newToken();
  /** The node whose messages are dropped, in both directions. Handshakes still succeed. */
  silenced: number | undefined;
  readonly #ports: readonly number[];
  readonly #running = new Map<number, RunningNode>();
  readonly #flags = new Map<number, readonly string[]>();
  readonly #failures: Error[] = [];
  #onEvent: (id: number, event: unknown) => void = () => {};

  static async create(context: TestContext, tokens: Tokens): Promise<Nodes> {
    return new Nodes(context, tokens, await freePorts(4 * IDS.length));
  }

  constructor(context: TestContext, tokens: Tokens, ports: readonly number[]) {
    this.context = context;
    this.tokens = tokens;
    this.#ports = ports;
    writeFileSync(this.path("admin-token"), this.adminToken);
    writeFileSync(this.path("peer-secret"), newToken(), { mode: 0o600 });
    this.#dropMessages();
    context.after(async () => {
      this.silenced = undefined;
      await this.stop(...this.#running.keys());
      rmSync(this.directory, { recursive: true });
      assert.deepEqual(this.#failures, []);
    });
  }

  #dropMessages(): void {
    const { prototype } = PeerTransport;
    const { send, tell } = prototype;
    const passes = ({ from, to }: Pick<Envelope, "from" | "to">): boolean =>
      from !== this.silenced && to !== this.silenced;
    // A mock would remember each call with its entries.
    prototype.send = function (envelopes: readonly Envelope[]): void {
      send.call(this, envelopes.filter(passes));
    };
    prototype.tell = function (message: ReplicaMessage): void {
      if (passes(message)) tell.call(this, message);
    };
    this.context.after(() => void Object.assign(prototype, { send, tell }));
  }

  path(name: string): string {
    return join(this.directory, name);
  }

  addresses(id: number): Addresses {
    const at = (offset: number): string => `127.0.0.1:${this.#ports[4 * (id - 1) + offset]}`;
    return { peer: at(0), http: at(1), redis: at(2), etcd: at(3) };
  }

  /** The member as `--cluster` and `member add` name it. */
  member(id: number): string {
    const { peer, http } = this.addresses(id);
    return `${id}=${peer}/${http}`;
  }

  gateway(id: number): NodeGateway {
    return this.#running.get(id)?.gateway() ?? assert.fail(`node ${id} runs`);
  }

  /** `flags` say how the node finds its cluster; by default, from the list of all three nodes. */
  async start(id: number, flags: readonly string[] = this.list()): Promise<void> {
    this.#flags.set(id, flags);
    const { redis, etcd } = this.addresses(id);
    const args = [
      `--id=${id}`,
      `--data=${this.path(`node${id}`)}`,
      `--peer-secret-file=${this.path("peer-secret")}`,
      `--redis-listen=${redis}`,
      `--etcd-listen=${etcd}`,
      ...(this.tokens === "file" ? [`--admin-token-file=${this.path("admin-token")}`] : []),
      ...flags,
    ];
    const log = createLoggerOn(
      { write: (line) => this.#onEvent(id, JSON.parse(line).event) },
      { level: "info", format: "json", nodeId: id },
      { isTerminal: false, hasColour: false },
    );
    const config = loadServerConfig({ args, environment: {}, readFile: () => "" });
    const fail = (error: Error): void => void this.#failures.push(error);
    this.#running.set(id, await startNode(config, { log, version: "test", fail }));
  }

  /** Starts the node with the flags of its last start. */
  rejoin(id: number): Promise<void> {
    return this.start(id, this.#flags.get(id));
  }

  list(ids: readonly number[] = IDS): readonly string[] {
    return [`--cluster=${ids.map((id) => this.member(id)).join()}`];
  }

  /** The flags of a node that discovers its cluster. */
  discovering(id: number): readonly string[] {
    const { peer, http } = this.addresses(id);
    return [`--discover=${this.#peers}`, `--advertise=${peer}/${http}`];
  }

  get #peers(): string {
    return IDS.map((id) => this.addresses(id).peer).join();
  }

  async stop(...ids: readonly number[]): Promise<void> {
    const stopping = ids.map((id) => {
      const node = this.#running.get(id) ?? assert.fail(`node ${id} runs`);
      this.#running.delete(id);
      return new Promise<void>((done) => node.stop(done));
    });
    await Promise.all(stopping);
  }

  async wipe(...ids: readonly number[]): Promise<void> {
    await this.stop(...ids);
    for (const id of ids) rmSync(this.path(`node${id}`), { recursive: true });
  }

  async ready(...ids: readonly number[]): Promise<void> {
    for (const id of ids) {
      await eventually(`node ${id} is ready`, () => {
        const gateway = this.gateway(id);
        return gateway.isReady() && (this.tokens !== "file" || gateway.reader.system.needsTokens);
      });
    }
  }

  /** Resolves when the node logs the event. `then` runs before the node goes on. */
  logs(id: number, event: string, then = (): void => {}): Promise<void> {
    let isLogged = false;
    this.#onEvent = (from, said) => {
      if (from !== id || said !== event || isLogged) return;
      isLogged = true;
      then();
    };
    return eventually(`node ${id} logs ${event}`, () => isLogged);
  }

  /** Runs a command of `raft-kv` as the admin, and resolves with its output. */
  async type(...words: readonly string[]): Promise<string> {
    const env = {
      ...process.env,
      RAFT_KV_ENDPOINTS: [1, 2].map((id) => this.addresses(id).http).join(),
      RAFT_KV_DISCOVER: this.#peers,
      RAFT_KV_PEER_SECRET_FILE: this.path("peer-secret"),
      RAFT_KV_TIMEOUT_MS: String(PATIENCE_MS),
      RAFT_KV_TOKEN: this.adminToken,
    };
    const args = [SCRIPT, ...words];
    return (await promisify(execFile)(process.execPath, args, { cwd: this.directory, env })).stdout;
  }
}
