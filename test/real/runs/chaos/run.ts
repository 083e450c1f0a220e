/**
 * A run with random faults. Clients work during a series of episodes, and at the end all faults are
 * undone and everything is checked. The seed determines the victims and the durations of the
 * faults, but not the behaviour of the operating system and the network.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { SeededRandom } from "../../../../raft/index.ts";
import {
  checkHistory,
  describeVerdict,
  formatHistory,
} from "../../../judges/linearizability/index.ts";
import { judgeNodeLogs, type LogVerdict } from "../../../judges/trace/node-logs.ts";
import { type OwnState, PATIENCE_MS, readAll, until } from "../../support/cluster-process.ts";
import { differences, onceProblems, revisionProblems, shortened } from "./audit.ts";
import { drawKinds, type Kind } from "./catalog.ts";
import { type Episode, runEpisode } from "./episode.ts";
import { EtcdLink } from "./etcd-link.ts";
import { EtcdWatcher, watchProblems } from "./etcd-watcher.ts";
import { type LargeOutcome, LargeWorker } from "./large-worker.ts";
import type { Silence } from "./pulse.ts";
import { Watch } from "./watch.ts";
import { Workload } from "./workload.ts";
import { createWorld, type World } from "./world.ts";

export interface ChaosOptions {
  readonly lastsMs: number;
  /** A slow machine goes on, for up to three times as long, until so many writes have succeeded. */
  readonly writesMin?: number;
  readonly seed: number;
  readonly nodes: number;
  readonly clients: number;
  /** The number of further clients, which send large commands. */
  readonly largeClients?: number;
  readonly kinds: readonly Kind[];
  /**
   * The directory for history, logs and data. By default a new one, which is removed if there is no
   * violation.
   */
  readonly directory?: string | undefined;
  readonly say?: (line: string) => void;
  readonly onEpisode?: (episode: Episode) => void;
}

export interface ChaosReport {
  readonly directory: string;
  readonly episodes: readonly Episode[];
  readonly acknowledged: number;
  readonly operations: number;
  readonly unknown: number;
  readonly failed: number;
  /** The outcome of each large command. */
  readonly large: readonly LargeOutcome[];
  readonly keysOnce: number;
  readonly keys: number;
  readonly revision: number;
  readonly elections: number;
  readonly samples: number;
  readonly hashesCompared: number;
  /** The number of events that each watch of an etcd client got. */
  readonly events: number;
  /** The number of changes of role in the nodes' own logs. */
  readonly roleChanges: number;
  readonly verdict: string;
  readonly longestSilence: Silence;
  /** Empty if there is no violation. */
  readonly violations: readonly string[];
}

/** The first client of etcd raises an empty store to this revision. */
const FIRST_REVISION = 1;
const CALM_MS_MIN = 50;
const CALM_MS_SPREAD = 500;

export async function runChaos(options: ChaosOptions): Promise<ChaosReport> {
  const directory = options.directory ?? mkdtempSync(join(tmpdir(), "raft-kv-chaos-"));
  const wantsSmallDisks = options.kinds.some(({ name }) => name === "disk-full");
  const world = await createWorld({
    nodes: options.nodes,
    random: new SeededRandom(options.seed),
    directory,
    wantsSmallDisks,
    hasLargeCommands: (options.largeClients ?? 0) > 0,
  });
  options.say?.(`every node has ${world.flags.join(" ")}`);
  try {
    const report = await new Chaos(options, world, directory).run();
    if (report.violations.length === 0 && options.directory === undefined) {
      await world.close();
      rmSync(directory, { recursive: true, force: true });
    }
    return report;
  } finally {
    await world.close();
  }
}

class Chaos {
  readonly #options: ChaosOptions;
  readonly #world: World;
  readonly #directory: string;
  readonly #watch: Watch;
  readonly #workload: Workload;
  readonly #large: readonly LargeWorker[];
  readonly #watchers: readonly EtcdWatcher[];
  readonly #kinds: readonly Kind[];
  readonly #episodes: Episode[] = [];
  readonly #violations: string[] = [];

  constructor(options: ChaosOptions, world: World, directory: string) {
    this.#options = options;
    this.#world = world;
    this.#directory = directory;
    const { endpoints, nodes } = world.cluster;
    this.#watch = new Watch(nodes, (id) => world.cluster.process(id));
    const redis = nodes.map((node) => node.redis);
    const etcd = nodes.map((node) => node.etcd);
    const { clients, seed } = options;
    this.#workload = new Workload({ endpoints, redis, etcd, clients, seed });
    this.#large = Array.from(
      { length: options.largeClients ?? 0 },
      (_, at) => new LargeWorker(`l${at + 1}`, redis, new SeededRandom(seed * 1000 + 900 + at)),
    );
    this.#watchers = nodes.map((node) => new EtcdWatcher(`node ${node.id}`, node.etcd));
    this.#kinds = options.kinds.filter((kind) => this.#isPossible(kind));
  }

  async run(): Promise<ChaosReport> {
    const { cluster } = this.#world;
    await cluster.settled(PATIENCE_MS);
    await this.#openForEtcd();
    this.#watch.start();
    for (const watcher of this.#watchers) watcher.start();
    this.#workload.start();
    for (const worker of this.#large) worker.start();
    try {
      await this.#rage();
      await this.#workload.stop();
      await this.#workload.readEverything();
    } catch (error) {
      // An error is reported like any other violation, and the history so far is still checked.
      this.#violations.push(error instanceof Error ? error.message : String(error));
      await this.#workload.stop();
    }
    await Promise.all(this.#large.map((worker) => worker.stop()));
    await this.#watch.stop();
    return await this.#judge();
  }

  /** Before all other writes, because it sets the first revision. */
  async #openForEtcd(): Promise<void> {
    const [first] = this.#world.cluster.nodes;
    const link = new EtcdLink(first?.etcd ?? "");
    await until({ what: "a client of etcd is answered", limitMs: PATIENCE_MS }, () =>
      link.call("Range", { key: "a" }).catch(() => undefined),
    );
    link.close();
  }

  /** Returns what is wrong with the events that watches got. */
  async #watchProblems(revision: number): Promise<readonly string[]> {
    const reached = this.#watchers.map((watcher) => watcher.reaches(revision, PATIENCE_MS));
    const areWhole = (await Promise.all(reached)).every(Boolean);
    for (const watcher of this.#watchers) await watcher.stop();
    const late = areWhole ? [] : [`a watch of etcd did not reach revision ${revision}`];
    return [...late, ...watchProblems(this.#watchers, this.#workload.recorder.history())];
  }

  /** Checks the large commands once more, and returns how many were done. Each is one revision. */
  async #largeRevisions(): Promise<number> {
    const wait = { what: "the keys of large commands are read", limitMs: PATIENCE_MS };
    let revisions = 0;
    for (const worker of this.#large) revisions += (await until(wait, () => worker.check())).length;
    return revisions;
  }

  async #rage(): Promise<void> {
    const { lastsMs, seed, writesMin = 0 } = this.#options;
    const beganMs = performance.now();
    const endsAtMs = (): number =>
      beganMs + (this.#workload.pulse.count < writesMin ? 3 : 1) * lastsMs;
    for (let number = 1; performance.now() < endsAtMs(); number += 1) {
      // Each episode has its own random generator, so that it does not depend on the duration of
      // earlier ones.
      const random = new SeededRandom(seed * 100_003 + number);
      await sleep(CALM_MS_MIN + random.below(CALM_MS_SPREAD));
      const context = {
        world: this.#world,
        watch: this.#watch,
        random,
        violation: (text: string) => void this.#violations.push(text),
      };
      const faults = drawKinds(random, this.#kinds).map(({ name, draw }) => ({
        kind: name,
        fault: draw(context),
      }));
      const episode = await runEpisode(this.#world, this.#workload.pulse, number, faults);
      this.#episodes.push(episode);
      this.#options.onEpisode?.(episode);
    }
  }

  async #judge(): Promise<ChaosReport> {
    const { recorder, once, pulse } = this.#workload;
    const history = recorder.history();
    writeFileSync(join(this.#directory, "history.jsonl"), formatHistory(history));
    const violations = [...this.#violations, ...shortened(this.#watch.violations)];
    const states = await this.#settledStates().catch((error: unknown) => {
      violations.push(error instanceof Error ? error.message : String(error));
      return new Map<number, OwnState>();
    });
    violations.push(...differences(states));
    const [state] = states.values();
    if (state !== undefined) {
      const changes = state.revision - FIRST_REVISION - (await this.#largeRevisions());
      violations.push(...onceProblems(once, state), ...revisionProblems(history, changes));
    }
    violations.push(...shortened(await this.#watchProblems(state?.revision ?? 0)));
    violations.push(...shortened(this.#workload.violations));
    violations.push(...shortened(this.#large.flatMap((worker) => worker.violations)));
    const logged = this.#judgeLogs();
    violations.push(...shortened(logged.violations));
    const verdict = checkHistory(history);
    if (verdict.kind !== "linearizable") violations.push(describeVerdict(verdict));
    return {
      directory: this.#directory,
      episodes: this.#episodes,
      acknowledged: pulse.count,
      operations: history.length,
      unknown: history.filter(({ outcome }) => outcome === "unknown").length,
      failed: history.filter(({ outcome }) => outcome === "fail").length,
      large: this.#large.flatMap(({ outcomes }) => [...outcomes.values()]),
      keysOnce: once.size,
      keys: state?.records.size ?? 0,
      revision: state?.revision ?? 0,
      elections: this.#watch.elections,
      samples: this.#watch.samples,
      hashesCompared: this.#watch.hashesCompared,
      events: this.#watchers[0]?.events.length ?? 0,
      roleChanges: logged.changes,
      verdict: describeVerdict(verdict),
      longestSilence: pulse.longest,
      violations,
    };
  }

  #judgeLogs(): LogVerdict {
    const logs = this.#world.cluster.nodes.map(({ id }) => {
      const text = readFileSync(join(this.#directory, `node${id}.log`), "utf8");
      return { id, lines: text.split("\n") };
    });
    return judgeNodeLogs(logs);
  }

  /** Returns the state of each node when all have applied the same entries. */
  async #settledStates(): Promise<ReadonlyMap<number, OwnState>> {
    const { cluster } = this.#world;
    const ids = cluster.nodes.map(({ id }) => id);
    const what = "all nodes have applied the same entries";
    const revision = await until({ what, limitMs: PATIENCE_MS }, async () => {
      cluster.assertAlive();
      const statuses = await Promise.all(ids.map((id) => cluster.status(id)));
      const applied = new Set(statuses.map((status) => status?.lastApplied));
      return applied.size === 1 && !applied.has(undefined) ? statuses[0]?.revision : undefined;
    });
    const states = await Promise.all(ids.map((id) => readAll(cluster, id, revision)));
    return new Map(ids.map((id, index) => [id, states[index] ?? fail(id)]));
  }

  #isPossible({ name }: Kind): boolean {
    if (name !== "disk-full" || this.#world.smallDisks.size > 0) return true;
    this.#options.say?.("skipped: disk-full, since this machine does not permit mounting a tmpfs");
    return false;
  }
}

function fail(id: number): never {
  throw new Error(`node ${id} has no state`);
}
