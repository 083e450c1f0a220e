/**
 * Real Redis for a comparison: a master, a replica and three Sentinels. All is in its favour:
 * the replica is on the same machine, and has caught up before the master is killed again.
 */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { freePorts } from "../../../../loadtest/processes/free-ports.ts";
import { until } from "../../support/cluster-process.ts";
import type { Servers, WithServers } from "./servers.ts";

/** When Redis writes its append-only file to the disk. */
export const SYNCS = ["everysec", "always"] as const;
type Sync = (typeof SYNCS)[number];

const HOST = "127.0.0.1";
const SENTINELS = 3;
const PATIENCE = { limitMs: 120_000, everyMs: 500 } as const;

export function redisWithSentinels(sync: Sync): WithServers {
  return async (use) => {
    const redis = new WatchedRedis(sync, await freePorts(2 + SENTINELS));
    const stop = (): void => redis.stop();
    process.once("exit", stop);
    try {
      await redis.start();
      return await use(redis);
    } finally {
      process.off("exit", stop);
      stop();
    }
  };
}

/** The two servers have the numbers 1 and 2. */
class WatchedRedis implements Servers {
  readonly ports: readonly string[];
  readonly #dataPorts: readonly string[];
  readonly #sync: Sync;
  readonly #directory = mkdtempSync(join(tmpdir(), "raft-kv-sentinels-"));
  readonly #processes = new Map<string, ChildProcess>();
  #master = 1;

  constructor(sync: Sync, ports: readonly number[]) {
    this.#sync = sync;
    this.#dataPorts = ports.slice(0, 2).map(String);
    this.ports = ports.slice(2).map(String);
  }

  async start(): Promise<void> {
    for (const id of [1, 2]) this.#startServer(id);
    const settings = [
      `sentinel monitor mymaster ${HOST} ${this.#portOf(1)} 2`,
      // The defaults, half a minute and three minutes, would only make the run longer.
      "sentinel down-after-milliseconds mymaster 2000",
      "sentinel failover-timeout mymaster 5000",
    ];
    for (const port of this.ports) this.#spawn(port, settings, ["--sentinel"]);
    await this.choose();
  }

  /** On a busy machine, the Sentinels may have changed the master by themselves. */
  async choose(): Promise<number> {
    const what = "all Sentinels see a master and its replica";
    this.#master = await until({ what, ...PATIENCE }, async () => {
      for (const id of [1, 2]) if (await this.#isWatchedMaster(id)) return id;
      return undefined;
    });
    return this.#master;
  }

  async crash(id: number, deadMs: number): Promise<void> {
    const child = this.#processes.get(this.#portOf(id));
    if (child?.kill("SIGKILL") !== true) throw new Error(`redis-server ${id} does not run`);
    await Promise.all([once(child, "exit"), sleep(deadMs)]);
    this.#master = 3 - id;
    await until({ what: "the Sentinels name the replica as master", ...PATIENCE }, async () =>
      (await this.#allName(this.#master)) ? true : undefined,
    );
    this.#startServer(id);
  }

  stop(): void {
    for (const child of this.#processes.values()) child.kill("SIGKILL");
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 });
  }

  #portOf(id: number): string {
    return this.#dataPorts[id - 1] ?? "";
  }

  #startServer(id: number): void {
    const kept = ["appendonly yes", `appendfsync ${this.#sync}`, "repl-diskless-sync-delay 0"];
    const role = id === this.#master ? [] : [`replicaof ${HOST} ${this.#portOf(this.#master)}`];
    this.#spawn(this.#portOf(id), [...kept, ...role], []);
  }

  /** Sentinels need a file, since they write to it. */
  #spawn(port: string, settings: readonly string[], flags: readonly string[]): void {
    const cwd = join(this.#directory, port);
    const file = join(cwd, "redis.conf");
    mkdirSync(cwd, { recursive: true });
    writeFileSync(file, [`bind ${HOST}`, `port ${port}`, ...settings, ""].join("\n"));
    this.#processes.set(port, spawn("redis-server", [file, ...flags], { cwd, stdio: "ignore" }));
  }

  async #isWatchedMaster(id: number): Promise<boolean> {
    return (
      (await this.#allName(id)) &&
      (await ask(this.#portOf(3 - id), ["INFO", "replication"])).includes("link_status:up") &&
      (await this.#allSay("MASTER", /flags\nmaster\n.*num-other-sentinels\n2\n/su)) &&
      (await this.#allSay("REPLICAS", /flags\nslave\n/u))
    );
  }

  #allName(id: number): Promise<boolean> {
    return this.#allSay("GET-MASTER-ADDR-BY-NAME", new RegExp(`^${this.#portOf(id)}$`, "mu"));
  }

  async #allSay(question: string, answer: RegExp): Promise<boolean> {
    const texts = this.ports.map((port) => ask(port, ["SENTINEL", question, "mymaster"]));
    return (await Promise.all(texts)).every((text) => answer.test(text));
  }
}

/** Returns an empty text if the server does not answer. */
export function ask(port: string, words: readonly string[]): Promise<string> {
  return new Promise((resolve) => {
    execFile("redis-cli", ["-h", HOST, "-p", port, ...words], (_error, text) => resolve(text));
  });
}
