/**
 * A cluster that grows from one node to many and shrinks again while clients write. Nodes are
 * added, replaced, moved, restarted and removed with the operators' commands. The final checks are
 * those of ../chaos/: no acknowledged write is lost, and the history is linearizable. In addition,
 * no client may get any error here.
 */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { KvClient, type StatusResponse } from "../../../../clients/index.ts";
import type { Exit } from "../../../../loadtest/processes/service-process.ts";
import { checkHistory, describeVerdict } from "../../../judges/linearizability/index.ts";
import { type OwnRecord, PATIENCE_MS, until } from "../../support/cluster-process.ts";
import { onceProblems, revisionProblems } from "../chaos/audit.ts";
import { Workload } from "../chaos/workload.ts";
import { Guard } from "./guard.ts";
import { Machines, type Place } from "./machines.ts";
import { RedisProgram } from "./redis-program.ts";

export interface JourneyOptions {
  readonly clients: number;
  /** The longest pause of a client between two operations. */
  readonly calmMsMax?: number;
  readonly seed: number;
  /** The number of places to reserve: one for each node that ever exists, and one for each move. */
  readonly places: number;
  /** Flags for all nodes. */
  readonly flags?: readonly string[];
  /** Whether clients need TLS and a token. Then some clients use the Redis protocol. */
  readonly isGuarded?: boolean;
  readonly say?: (line: string) => void;
}

export interface JourneyReport {
  readonly acknowledged: number;
  readonly longestPauseMs: number;
  /** The number of requests of the Redis client, and how many of them were repetitions. */
  readonly redis: { readonly asked: number; readonly repeated: number };
  /** For each step, the milliseconds without an acknowledged write. */
  readonly pauses: readonly { readonly step: string; readonly ms: number }[];
  /** Empty if there is no violation. */
  readonly violations: readonly string[];
}

export class Journey {
  readonly kv: KvClient;
  readonly machines: Machines;
  readonly guard: Guard | undefined;
  /** The number of revisions that the workload did not create. */
  ownRevisions = 0;
  readonly #workload: Workload;
  readonly #redis: RedisProgram | undefined;
  readonly #options: JourneyOptions;
  readonly #places = new Map<number, Place>();
  readonly #pauses: { readonly step: string; readonly ms: number }[] = [];
  #newestId = 0;

  private constructor(machines: Machines, options: JourneyOptions) {
    this.machines = machines;
    this.#options = options;
    if (options.isGuarded === true) {
      this.guard = new Guard(machines.script, machines.directory);
      machines.guardBy(this.guard);
    }
    const { guard } = this;
    const { endpoints } = machines;
    this.kv = new KvClient({ endpoints, timeoutMs: PATIENCE_MS, token: guard?.adminToken });
    const token = guard && (async () => guard.token);
    this.#workload = new Workload({ ...options, endpoints, redis: [], isSteady: true, token });
    this.#redis = guard && new RedisProgram(this.#workload, guard, () => this.#redisAddresses);
  }

  get #redisAddresses(): readonly string[] {
    return [...this.#places.values()].map(({ redisAddress }) => redisAddress);
  }

  /** Creates a cluster with one node, starts the clients, and runs `steps`. */
  static async run(
    options: JourneyOptions,
    steps: (journey: Journey) => Promise<void>,
  ): Promise<JourneyReport> {
    const machines = await Machines.at(options.places, options.flags);
    const journey = new Journey(machines, options);
    try {
      const place = machines.place();
      journey.#newestId = 1;
      journey.#places.set(1, place);
      machines.found(new Map([[1, place]]));
      await journey.kv.put("begun", "now");
      await machines.prepareToGrow(1, place, (await journey.kv.members.list()).clusterId);
      await journey.guard?.renewToken(journey.kv);
      journey.ownRevisions = (await journey.kv.listKeys({ limit: 1 })).revision;
      journey.#workload.start();
      journey.#redis?.start(options.seed);
      await steps(journey);
      return await journey.#judge();
    } finally {
      await journey.#stop();
      await journey.kv.close();
      await machines.close();
      journey.guard?.remove();
    }
  }

  async #stop(): Promise<void> {
    await Promise.all([this.#workload.stop(), this.#redis?.stop()]);
  }

  /** Runs a command as an operator would. Resolves with its output. */
  async type(...words: readonly string[]): Promise<string> {
    const { members } = await this.kv.members.list();
    const endpoints = members.map((member) => this.machines.urlOf(member)).join();
    const env = { ...process.env, RAFT_KV_ENDPOINTS: endpoints };
    if (this.guard !== undefined) Object.assign(env, { RAFT_KV_TOKEN: this.guard.adminToken });
    const args = [this.machines.script, ...words];
    return (await promisify(execFile)(process.execPath, args, { env })).stdout;
  }

  get ids(): readonly number[] {
    return [...this.#places.keys()];
  }

  async leader(): Promise<number> {
    return (await this.kv.members.list()).leaderId;
  }

  /** Adds a member. Resolves with its id when it is a voter. */
  async add(): Promise<number> {
    const id = this.#newestId + 1;
    await this.step(`add ${id}`, async () => {
      await this.begin();
      await this.untilItVotes(id);
    });
    return id;
  }

  /** Adds and starts a member, which then catches up by itself. */
  async begin(): Promise<number> {
    this.#newestId += 1;
    const id = this.#newestId;
    const place = this.machines.place();
    const { peerAddress, clientAddress } = place;
    const { join } = await this.kv.members.add({ id, peerAddress, clientAddress });
    this.#places.set(id, place);
    this.machines.join(id, place, join ?? "");
    return id;
  }

  async remove(id: number): Promise<void> {
    await this.step(`remove ${id}`, async () => {
      await this.kv.members.remove(id);
      await this.gone(id);
    });
  }

  /** Waits for a removed node, which must exit by itself and give the reason. */
  async gone(id: number): Promise<void> {
    this.#places.delete(id);
    const { code, lastWords } = await this.machines.leaves(id);
    const isToldWhy = lastWords.includes("was removed from its cluster");
    if (code !== 0 || !isToldWhy) throw new Error(`node ${id} ended with ${code}:\n${lastWords}`);
  }

  /** Adds the new member before the old one is removed. */
  async replace(id: number, how: (id: number, next: number) => Promise<void>): Promise<void> {
    await this.step(`replace ${id}`, async () => {
      const next = await this.begin();
      await how(id, next);
      await this.gone(id);
    });
  }

  /** Moves a node with its disk to another address. */
  async move(id: number): Promise<void> {
    await this.step(`move ${id}`, async () => {
      const place = this.machines.place();
      const line = await this.#moveTo(id, place);
      this.#places.set(id, place);
      await this.machines.stop(id);
      this.machines.join(id, place, line);
      await this.untilAllAreThere();
    });
  }

  async restart(id: number): Promise<void> {
    await this.step(`restart ${id}`, async () => {
      const place = this.placeOf(id);
      const line = await this.#moveTo(id, place);
      await this.machines.stop(id);
      this.machines.join(id, place, line);
      await this.untilAllAreThere();
    });
  }

  /**
   * Resolves with the command line that starts the node at this place, which may be its current
   * one.
   */
  async #moveTo(id: number, { peerAddress, clientAddress }: Place): Promise<string> {
    const { join } = await this.kv.members.move(id, { peerAddress, clientAddress });
    if (join === undefined) throw new Error(`nothing says how to start member ${id}`);
    return join;
  }

  /**
   * Restarts a node with another version. As an operator would do it, a leader first passes on its
   * leadership.
   */
  async exchange(id: number, script: string): Promise<void> {
    if ((await this.leader()) === id) await this.transfer();
    this.machines.install(id, script);
    await this.restart(id);
  }

  /**
   * Starts a node with this build, which must exit by itself. Resolves with the exit. The node
   * stays down.
   */
  async endsWith(id: number, script: string): Promise<Exit & { readonly lastWords: string }> {
    const place = this.placeOf(id);
    const line = await this.#moveTo(id, place);
    await this.machines.stop(id);
    this.machines.install(id, script);
    this.machines.join(id, place, line);
    return await this.machines.leaves(id);
  }

  /** Returns the status that each member reports. */
  statuses(): Promise<readonly StatusResponse[]> {
    return Promise.all([...this.#places.values()].map((place) => this.machines.status(place)));
  }

  async transfer(): Promise<void> {
    await this.step("transfer", async () => {
      const { changed } = await this.kv.members.transfer();
      if (!changed) throw new Error("nobody took over");
    });
  }

  async untilItVotes(id: number): Promise<void> {
    await until({ what: `member ${id} votes`, limitMs: PATIENCE_MS }, async () => {
      this.machines.assertAlive();
      const { members } = await this.kv.members.list();
      return members.some((each) => each.id === id && each.role === "voter") || undefined;
    });
  }

  async untilAllAreThere(): Promise<void> {
    await until({ what: "all members are there", limitMs: PATIENCE_MS }, async () => {
      this.machines.assertAlive();
      const { members } = await this.kv.members.list();
      const ready = await Promise.all(members.map((member) => this.machines.isReady(member)));
      return (members.every(({ reachable }) => reachable) && ready.every(Boolean)) || undefined;
    });
  }

  placeOf(id: number): Place {
    const place = this.#places.get(id);
    if (place === undefined) throw new Error(`node ${id} has no place`);
    return place;
  }

  /** Runs a step, and records the longest time without a write during it. */
  async step(step: string, run: () => Promise<void>): Promise<void> {
    const { pulse } = this.#workload;
    pulse.takeLap();
    await run();
    // A pause only ends with the next write.
    await pulse.next(performance.now());
    const ms = pulse.takeLap().lastedMs;
    this.#pauses.push({ step, ms });
    this.#options.say?.(`${step.padEnd(14)} ${ms.toFixed(0).padStart(6)} ms without a write`);
  }

  async #judge(): Promise<JourneyReport> {
    await this.#stop();
    const { recorder, once, pulse } = this.#workload;
    const history = recorder.history();
    const ofRedis = history.filter(({ client }) => client.startsWith(RedisProgram.NAME));
    const failed = history.filter(({ outcome }) => outcome !== "ok");
    const repeated = failed.filter(({ client }) => client.startsWith(RedisProgram.NAME));
    const errors = failed.length - repeated.length;
    const state = await this.#state();
    const changes = revisionProblems(history, state.revision - this.ownRevisions);
    const verdict = checkHistory(history);
    return {
      acknowledged: pulse.count,
      longestPauseMs: pulse.longest.lastedMs,
      redis: { asked: ofRedis.length, repeated: repeated.length },
      pauses: this.#pauses,
      violations: [
        ...(errors === 0 ? [] : [`clients were shown ${errors} errors`, ...this.#workload.errors]),
        ...(this.#redis?.violations ?? []),
        ...onceProblems(once, state),
        ...changes,
        ...(verdict.kind === "linearizable" ? [] : [describeVerdict(verdict)]),
        ...(await this.#differences()),
      ],
    };
  }

  async #state() {
    const records = new Map<string, OwnRecord>();
    for await (const { key, value, version } of this.kv.entries()) {
      records.set(String(key), { value, version });
    }
    const { revision } = await this.kv.listKeys({ limit: 1 });
    return { revision, text: "", records };
  }

  /** Checks that all members have the same state after the same entries. */
  async #differences(): Promise<readonly string[]> {
    const what = "all members have applied the same entries";
    const hashes = await until({ what, limitMs: PATIENCE_MS }, async () => {
      const found = await this.statuses();
      const isEqual = new Set(found.map(({ hash }) => hash.index)).size === 1;
      return isEqual ? new Set(found.map(({ hash }) => hash.value)) : undefined;
    });
    return hashes.size === 1 ? [] : ["members hold different states"];
  }
}
