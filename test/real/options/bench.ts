/**
 * Starts real nodes for rows, and ends them. Unlike a `Cluster`, a bench has no fixed flags, so a
 * row decides every option. A bench can withhold one option or setting from all its nodes, which
 * shows whether a row can fail.
 */
import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { SettingsChange } from "../../../clients/contract.ts";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { type Exit, ServiceProcess } from "../../../loadtest/processes/service-process.ts";
import { type ServerOptions, serverSchema } from "../../../server/node/settings/config.ts";
import { optionsOf } from "../../../server/node/settings/options.ts";
import { formatHostPort } from "../../../server/platform/address.ts";
import { serverScript } from "../support/cluster-process.ts";
import { type Caller, type Door, type Doors, http, isOpen } from "./doors.ts";
import { eventually } from "./expectations.ts";

export type OptionName = keyof ServerOptions;
export type SettingName = keyof SettingsChange;
/** Values as an operator types them. An undefined option is left out. */
export type Options = { readonly [Name in OptionName]?: string | number | true | undefined };

export type Withheld =
  | { readonly kind: "nothing" }
  /** `options` replace those of the row. */
  | { readonly kind: "options"; readonly options: Options }
  | { readonly kind: "setting"; readonly name: SettingName };

const FLAGS = new Map(optionsOf(serverSchema).map(({ key, flag }) => [key, flag]));

export class Bench {
  readonly directory = mkdtempSync(join(tmpdir(), "raft-kv-options-"));
  readonly #withheld: Withheld;
  readonly #endings: (() => unknown)[] = [];

  constructor(withheld: Withheld = { kind: "nothing" }) {
    this.#withheld = withheld;
  }

  /** Returns a node with free ports and a directory of its own, which is not started yet. */
  async node(id = 1, caller: Caller = {}): Promise<TestNode> {
    const ports = await freePorts(5);
    const door = (index: number): Door => ({
      ...caller,
      host: "127.0.0.1",
      port: ports[index] ?? 0,
    });
    const doors = { http: door(0), redis: door(1), sentinel: door(2), etcd: door(3) };
    const home = join(this.directory, `home-${doors.http.port}`);
    mkdirSync(home);
    const node = new TestNode({ id, home, doors, peer: door(4), withheld: this.#withheld });
    this.atEnd(() => node.stop("SIGKILL"));
    return node;
  }

  /** Returns a cluster of one node, which is ready. */
  async single(options: Options = {}, caller: Caller = {}): Promise<TestNode> {
    const node = await this.node(1, caller);
    await node.start(options);
    return node;
  }

  atEnd(end: () => unknown): void {
    this.#endings.push(end);
  }

  async close(): Promise<void> {
    await Promise.all(this.#endings.map((end) => end()));
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }
}

interface Place {
  readonly id: number;
  readonly home: string;
  readonly doors: Doors;
  readonly peer: Door;
  readonly withheld: Withheld;
}

export class TestNode {
  readonly id: number;
  /** The working directory of the process, which also takes whatever it writes by default. */
  readonly home: string;
  readonly data: string;
  readonly doors: Doors;
  readonly peer: Door;
  /** The script of another build, which later launches run in place of this one. */
  otherBuild: string | undefined;
  readonly #withheld: Withheld;
  #process: ServiceProcess | undefined;

  constructor({ id, home, doors, peer, withheld }: Place) {
    this.id = id;
    this.home = home;
    this.data = join(home, "store");
    this.doors = doors;
    this.peer = peer;
    this.#withheld = withheld;
  }

  /** The last process that was launched. */
  get process(): ServiceProcess {
    if (this.#process === undefined) throw new Error(`node ${this.id} was never launched`);
    return this.#process;
  }

  /**
   * Adds `options` to the node's id, directory and ports. `nodeFlags` are for Node.js itself, and
   * each of the `variables` has the form NAME=VALUE.
   */
  launch(
    options: Options = {},
    nodeFlags: readonly string[] = [],
    variables: readonly string[] = [],
  ): void {
    if (this.#process?.isRunning) throw new Error(`node ${this.id} runs already`);
    const all: Options = {
      id: this.id,
      data: this.data,
      listen: formatHostPort(this.doors.http),
      peerListen: formatHostPort(this.peer),
      redisListen: formatHostPort(this.doors.redis),
      sentinelListen: formatHostPort(this.doors.sentinel),
      etcdListen: formatHostPort(this.doors.etcd),
      ...options,
      ...(this.#withheld.kind === "options" ? this.#withheld.options : {}),
    };
    this.#process = new ServiceProcess({
      name: `node${this.id}`,
      enter: ["env", "-C", this.home, ...variables],
      nodeFlags,
      script: this.otherBuild ?? serverScript(),
      args: ["server", ...flagsOf(all)],
    });
  }

  async start(options: Options = {}, nodeFlags: readonly string[] = []): Promise<void> {
    this.launch(options, nodeFlags);
    await this.ready();
  }

  async ready(): Promise<void> {
    await this.#starting("is ready", async () => {
      if (!(await isOpen(this.doors.http))) return false;
      return (await http(this.doors.http, "GET /readyz")).status === 200;
    });
  }

  /** Waits until all ports are open, whether or not the node has a leader. */
  async listening(): Promise<void> {
    await this.#starting("listens", () => this.#hasOpened());
  }

  /** Launches a node that may refuse to start. Returns its last words, or "serves". */
  async outcomeOf(options: Options): Promise<string> {
    this.launch(options);
    const { process } = this;
    await eventually("the start ends", () => !process.isRunning || this.#hasOpened()).catch(
      this.#failToStart,
    );
    if (process.isRunning) return "serves";
    await process.ended;
    return process.lines.join("\n");
  }

  async stop(signal: "SIGTERM" | "SIGKILL"): Promise<Exit | undefined> {
    this.#process?.signal(signal);
    return await this.#process?.ended;
  }

  /** Changes settings of the cluster. */
  async set(change: SettingsChange): Promise<void> {
    const withheld = this.#withheld.kind === "setting" ? this.#withheld.name : undefined;
    const kept = Object.entries(change).filter(([name]) => name !== withheld);
    if (kept.length === 0) return;
    const body = JSON.stringify(Object.fromEntries(kept));
    const answer = await http(this.doors.http, "PATCH /v1/cluster/settings", { body });
    assert.equal(answer.status, 200, answer.body);
  }

  /** Other lines have the same event, but only the last one of a start names the ports. */
  #hasOpened(): boolean {
    return this.process.lines.some((line) => line.includes('"event":"serving","client"'));
  }

  async #starting(what: string, isReached: () => boolean | Promise<boolean>): Promise<void> {
    await eventually(`node ${this.id} ${what}`, () => {
      assert.ok(this.process.isRunning, "the node has ended");
      return isReached();
    }).catch(this.#failToStart);
  }

  /** Throws a plain error, since a failed start must not pass for a failed observation. */
  readonly #failToStart = (cause: unknown): never => {
    throw new Error(`${String(cause)}\n${this.process.lastWords()}`, { cause });
  };
}

export function flagsOf(options: Options): readonly string[] {
  return Object.entries(options).flatMap(([name, value]) =>
    value === undefined ? [] : [`${FLAGS.get(name)}=${value}`],
  );
}
