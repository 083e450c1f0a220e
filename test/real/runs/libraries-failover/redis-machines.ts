/** The control: real Redis, with a server and a Sentinel on each machine. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freePorts } from "../../../../loadtest/processes/free-ports.ts";
import { until } from "../../support/cluster-process.ts";
import { Link, TcpProxy } from "../../support/proxy/tcp-proxy.ts";
import { ask } from "../queues/sentinels.ts";
import { type Fault, IDS, type Machines, START_MS, type StartMachines } from "./machines.ts";

const HOST = "127.0.0.1";
/** As with this store's Sentinel ports. */
const MASTER = 3;

interface Service {
  readonly machine: number;
  readonly isSentinel: boolean;
  /** For a cut, a proxy has this port, and the process listens on `ownPort`. */
  readonly port: number;
  readonly ownPort: number;
}

export const startRedis: StartMachines = async (fault) => {
  const services: Service[] = [];
  for (const isSentinel of [false, true]) {
    for (const machine of IDS) {
      const [port = 0, behindProxy = 0] = await freePorts(2);
      services.push({ machine, isSentinel, port, ownPort: fault === "cut" ? behindProxy : port });
    }
  }
  const machines = new RedisMachines(fault, services);
  await machines.start();
  return machines;
};

/** A proxy knows the machine of a caller by this address. */
function sourceOf(machine: number): string {
  return `127.0.1.${machine}`;
}

class RedisMachines implements Machines {
  readonly dataPorts: readonly number[];
  readonly sentinelPorts: readonly number[];
  readonly #fault: Fault;
  readonly #services: readonly Service[];
  readonly #directory = mkdtempSync(join(tmpdir(), "raft-kv-sentinels-"));
  readonly #processes = new Map<Service, ChildProcess>();
  readonly #proxies: TcpProxy[] = [];
  /** All connections between the master's machine and the others. */
  readonly #uplink = new Link();

  constructor(fault: Fault, services: readonly Service[]) {
    this.#fault = fault;
    this.#services = services;
    this.dataPorts = services.filter((one) => !one.isSentinel).map(({ port }) => port);
    this.sentinelPorts = services.filter((one) => one.isSentinel).map(({ port }) => port);
    process.once("exit", this.stop);
  }

  /** Sentinels look for replicas only every ten seconds, so the replicas start first. */
  async start(): Promise<void> {
    if (this.#fault === "cut") await Promise.all(this.#services.map((one) => this.#proxy(one)));
    for (const service of this.#services) if (!service.isSentinel) this.#create(service);
    await this.#until([this.#masterPort], ["INFO", "replication"], /slave1:.*state=online/u);
    for (const service of this.#services) if (service.isSentinel) this.#create(service);
    const isWatched = /flags\nmaster\n.*num-slaves\n2\nnum-other-sentinels\n2\n/su;
    await this.#until(this.sentinelPorts, ["SENTINEL", "MASTER", "mymaster"], isWatched);
  }

  async prepare(id: number): Promise<void> {
    if (id !== MASTER)
      throw new Error(`the Sentinels of Redis chose machine ${id} without a fault`);
  }

  async strike(id: number): Promise<void> {
    if (this.#fault === "cut") this.#uplink.set({ kind: "held" });
    else if (this.#fault === "hang") this.#signal(id, "SIGSTOP");
    else {
      const ending = this.#signal(id, this.#fault === "kill" ? "SIGKILL" : "SIGTERM");
      await Promise.all(ending.map((child) => once(child, "exit")));
    }
    if (this.#fault !== "restart") return;
    for (const service of this.#services) if (service.machine === id) this.#spawn(service);
  }

  heal(id: number): void {
    this.#uplink.set({ kind: "open" });
    this.#signal(id, "SIGCONT");
  }

  readonly stop = (): void => {
    process.off("exit", this.stop);
    for (const id of IDS) this.#signal(id, "SIGKILL");
    for (const proxy of this.#proxies) proxy.close();
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 });
  };

  get #masterPort(): number {
    return this.dataPorts[MASTER - 1] ?? 0;
  }

  #signal(id: number, signal: NodeJS.Signals): readonly ChildProcess[] {
    const own = [...this.#processes].filter(([{ machine }]) => machine === id);
    return own.map(([, child]) => child).filter((child) => child.kill(signal));
  }

  async #proxy({ machine, port, ownPort }: Service): Promise<void> {
    const intact = new Link();
    const linkOf = (_head: Buffer, source: string): Link => {
      const caller = IDS.find((id) => sourceOf(id) === source);
      const crosses = caller !== undefined && (caller === MASTER) !== (machine === MASTER);
      return crosses ? this.#uplink : intact;
    };
    const proxy = new TcpProxy({ target: { host: HOST, port: ownPort }, listenPort: port, linkOf });
    this.#proxies.push(proxy);
    await proxy.listen();
  }

  #create(service: Service): void {
    const { machine, isSentinel, port, ownPort } = service;
    const ofSentinel = [
      `sentinel monitor mymaster ${HOST} ${this.#masterPort} 2`,
      // The defaults, half a minute and three minutes, would put Redis at a disadvantage.
      "sentinel down-after-milliseconds mymaster 2000",
      "sentinel failover-timeout mymaster 5000",
      `sentinel announce-ip ${HOST}`,
      `sentinel announce-port ${port}`,
    ];
    const ofServer = [
      "appendonly yes",
      "repl-diskless-sync-delay 0",
      `replica-announce-ip ${HOST}`,
      `replica-announce-port ${port}`,
      ...(machine === MASTER ? [] : [`replicaof ${HOST} ${this.#masterPort}`]),
    ];
    const source = this.#fault === "cut" ? [`bind-source-addr ${sourceOf(machine)}`] : [];
    const common = [`bind ${HOST}`, `port ${ownPort}`, "protected-mode no", ...source];
    const settings = [...common, ...(isSentinel ? ofSentinel : ofServer)];
    mkdirSync(join(this.#directory, `${port}`));
    writeFileSync(join(this.#directory, `${port}`, "redis.conf"), `${settings.join("\n")}\n`);
    this.#spawn(service);
  }

  #spawn(service: Service): void {
    const cwd = join(this.#directory, `${service.port}`);
    const words = [join(cwd, "redis.conf"), ...(service.isSentinel ? ["--sentinel"] : [])];
    this.#processes.set(service, spawn("redis-server", words, { cwd, stdio: "ignore" }));
  }

  async #until(ports: readonly number[], words: readonly string[], answer: RegExp): Promise<void> {
    const what = `Redis answers ${words.join(" ")} with ${answer}`;
    await until({ what, limitMs: START_MS, everyMs: 500 }, async () => {
      const texts = await Promise.all(ports.map((port) => ask(`${port}`, words)));
      return texts.every((text) => answer.test(text)) || undefined;
    });
  }
}
