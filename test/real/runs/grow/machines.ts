/**
 * The machines of a cluster that grows and shrinks. The first one founds it, and the others start
 * with the command line that adding them returned. This class manages processes, ports and disks,
 * but does not know who is a member.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type StatusResponse, statusResponseSchema } from "../../../../clients/contract.ts";
import { freePorts } from "../../../../loadtest/processes/free-ports.ts";
import {
  describeExit,
  type Exit,
  ServiceProcess,
} from "../../../../loadtest/processes/service-process.ts";
import { PATIENCE_MS, serverScript, until } from "../../support/cluster-process.ts";
import type { Guard } from "./guard.ts";

/** The addresses of a machine for members and for clients. */
export interface Place {
  readonly peerAddress: string;
  readonly clientAddress: string;
  readonly redisAddress: string;
}

/** Returns `ID=PEER/CLIENT`, the format in which operators specify a member. */
export function memberText(id: number, { peerAddress, clientAddress }: Place): string {
  return `${id}=${peerAddress}/${clientAddress}`;
}

export class Machines {
  readonly directory = mkdtempSync(join(tmpdir(), "raft-kv-growing-"));
  readonly script = serverScript();
  readonly #places: Place[];
  readonly #flags: readonly string[];
  /** Undefined if the nodes accept all callers. */
  #guard: Guard | undefined;
  /** The builds of nodes that do not use the default one. */
  readonly #builds = new Map<number, string>();
  readonly #processes = new Map<number, ServiceProcess>();
  /** For each node, the function that last started it. */
  readonly #starts = new Map<number, () => void>();
  /** The processes that are expected to end. */
  readonly #leaving = new Set<ServiceProcess>();
  #taken = 0;

  constructor(places: readonly Place[], flags: readonly string[]) {
    this.#places = [...places];
    this.#flags = flags;
  }

  /** Reserves this many places, so that clients can know all of them in advance. */
  static async at(count: number, flags: readonly string[] = []): Promise<Machines> {
    const ports = await freePorts(3 * count);
    const places = Array.from({ length: count }, (_, at) => ({
      peerAddress: `127.0.0.1:${ports[3 * at]}`,
      clientAddress: `127.0.0.1:${ports[3 * at + 1]}`,
      redisAddress: `127.0.0.1:${ports[3 * at + 2]}`,
    }));
    return new Machines(places, flags);
  }

  /** Must be called before the first start. */
  guardBy(guard: Guard): void {
    this.#guard = guard;
  }

  get endpoints(): readonly string[] {
    return this.#places.map((place) => this.urlOf(place));
  }

  urlOf({ clientAddress }: Pick<Place, "clientAddress">): string {
    return `${this.#guard === undefined ? "http" : "https"}://${clientAddress}`;
  }

  /** Returns a place that no node has used yet. */
  place(): Place {
    const place = this.#places[this.#taken];
    this.#taken += 1;
    if (place === undefined) throw new Error("there is no place left");
    return place;
  }

  /** Sets another build of the command for the next starts of a node. */
  install(id: number, script: string): void {
    this.#builds.set(id, script);
  }

  /** Starts the first members, with their ids. */
  found(places: ReadonlyMap<number, Place>, flags: readonly string[] = []): void {
    const cluster = [...places].map(([id, place]) => memberText(id, place)).join();
    for (const [id, place] of places) {
      this.#start(id, place, ["server", "--id", String(id), "--cluster", cluster, ...flags]);
    }
  }

  join(id: number, place: Place, line: string): void {
    this.#start(id, place, ["join", line]);
  }

  /** Restarts a lone founder that serves with its join line, so that it takes other members. */
  async prepareToGrow(id: number, place: Place, clusterId: string): Promise<void> {
    await this.stop(id);
    this.join(id, place, `${memberText(id, place)}@${clusterId}`);
    const what = `node ${id} serves with its join line`;
    await until(
      { what, limitMs: PATIENCE_MS },
      async () => (await this.isReady(place)) || undefined,
    );
  }

  /** Kills a node, optionally deletes its disk, and starts it with its previous command. */
  async startAgain(id: number, { isWiped }: { readonly isWiped: boolean }): Promise<void> {
    const process = this.#process(id);
    this.#leaving.add(process);
    process.signal("SIGKILL");
    await process.ended;
    if (isWiped) rmSync(join(this.directory, `node${id}`), { recursive: true });
    this.#starts.get(id)?.();
  }

  #start(id: number, place: Place, command: readonly string[]): void {
    const { redisAddress } = place;
    this.#starts.set(id, () => this.#start(id, place, command));
    const { peerSecretFile = join(this.directory, "peer-secret"), flags = [] } = this.#guard ?? {};
    const args = [
      ...command,
      "--data",
      join(this.directory, `node${id}`),
      "--log-format",
      "json",
      "--redis-listen",
      redisAddress,
      "--peer-secret-file",
      peerSecretFile,
      ...flags,
      ...this.#flags,
    ];
    const script = this.#builds.get(id) ?? this.script;
    this.#processes.set(id, new ServiceProcess({ name: `node${id}`, script, args }));
  }

  async stop(id: number): Promise<void> {
    const process = this.#process(id);
    this.#leaving.add(process);
    process.signal("SIGTERM");
    await process.ended;
  }

  /** Waits for a node that exits because it was removed. Resolves with its last output. */
  async leaves(id: number): Promise<Exit & { readonly lastWords: string }> {
    const process = this.#process(id);
    this.#leaving.add(process);
    const what = `node ${id} ends by itself`;
    const exit = await until({ what, limitMs: PATIENCE_MS }, () => process.exit);
    await process.ended;
    return { ...exit, lastWords: process.lastWords() };
  }

  /** Throws if a process ended unexpectedly. */
  assertAlive(): void {
    for (const process of this.#processes.values()) {
      if (process.exit === undefined || this.#leaving.has(process)) continue;
      throw new Error(`${process.name} ${describeExit(process.exit)}:\n${process.lastWords()}`);
    }
  }

  async status(place: Place): Promise<StatusResponse> {
    const token = this.#guard?.adminToken;
    const headers = token === undefined ? {} : { authorization: `Bearer ${token}` };
    const response = await fetch(`${this.urlOf(place)}/v1/status`, { headers });
    return statusResponseSchema.parse(await response.json());
  }

  async isReady(place: Pick<Place, "clientAddress">): Promise<boolean> {
    const answer = await fetch(`${this.urlOf(place)}/readyz`).catch(() => undefined);
    await answer?.arrayBuffer();
    return answer?.ok === true;
  }

  async close(): Promise<void> {
    for (const process of this.#processes.values()) {
      if (process.isRunning) process.signal("SIGKILL");
      await process.ended;
    }
    rmSync(this.directory, { recursive: true, force: true });
  }

  #process(id: number): ServiceProcess {
    const process = this.#processes.get(id);
    if (process === undefined) throw new Error(`node ${id} was never started`);
    return process;
  }
}
