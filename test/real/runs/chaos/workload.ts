/**
 * Clients that work during the faults: they use the TypeScript client with its sessions and
 * retries, and there are also clients of Redis and etcd. Everything that they do is recorded: the
 * history for the checker, the expected final state for the audit, and the times of the
 * acknowledgements, which show how long writes were impossible.
 *
 * There are two kinds of keys. All clients read, write, delete and list the shared ones, which are
 * replaced every few seconds so that each can still be checked. The others are written only once,
 * by one client and on condition that they are absent.
 */
import { setTimeout as sleep } from "node:timers/promises";
import {
  type Entry,
  KvClient,
  KvClientError,
  type KvClientOptions,
} from "../../../../clients/index.ts";
import { SeededRandom } from "../../../../raft/index.ts";
import {
  type Condition,
  HistoryRecorder,
  observedOf,
  optionsOf,
  outputOf,
} from "../../../judges/linearizability/index.ts";
import { EtcdLink } from "./etcd-link.ts";
import { EtcdWorker } from "./etcd-worker.ts";
import { Pulse } from "./pulse.ts";
import { RedisWorker } from "./redis-worker.ts";
import { contentOf, labelOf } from "./value.ts";

export const ONCE_PREFIX = "once/";
const SHARED_KEYS = 10;
const EPOCH_MS = 5_000;
const CALM_MS_MAX = 16;
const ERRORS_KEPT = 10;
const LEASES_EACH = 1_000_000;
type Temper = Required<Pick<KvClientOptions, "timeoutMs" | "session">>;
const PATIENT: Temper = { timeoutMs: 8_000, session: true };
/**
 * Different kinds of clients. One has a long timeout and so always learns the outcome of its
 * writes, one gives up early, and one writes without a session. The last two get unknown outcomes.
 * Half of the clients find the leader. The others only know one node, so that followers also read
 * and forward, and a former leader still gets requests.
 */
const TEMPERS: readonly Temper[] = [
  PATIENT,
  { timeoutMs: 1_000, session: true },
  { timeoutMs: 3_000, session: false },
];
const TRY_TIMEOUT_MS = 700;
/** In one of this many rounds, several workers of a client begin at once, and share a request. */
const TOGETHER_EVERY = 4;
const COMPANIONS = ["b", "c"];
/** One of this many values is large. */
const BIG_EVERY = 40;
const BIG_BYTES = 6_000;

export interface WorkloadOptions {
  readonly endpoints: readonly string[];
  /** The nodes' addresses for the Redis protocol. Each has its own client. */
  readonly redis: readonly string[];
  /** The same for the protocol of etcd. */
  readonly etcd?: readonly string[];
  readonly clients: number;
  /** The longest pause of one of these clients between two operations. */
  readonly calmMsMax?: number;
  readonly seed: number;
  /**
   * Whether all clients have long timeouts and know all nodes. Then none of them may get an error.
   */
  readonly isSteady?: boolean;
  /** The clients' token, if one is needed. The function is called for each request. */
  readonly token?: KvClientOptions["token"];
  /** False if a node may run a release that has no route for batches. */
  readonly batch?: boolean;
}

/** A key that was written once. */
export interface OnceKey {
  readonly label: string;
  readonly outcome: "ok" | "fail" | "unknown";
}

export class Workload {
  readonly recorder = new HistoryRecorder(() => Math.round(performance.now() - this.#startedAtMs));
  readonly pulse = new Pulse();
  readonly once = new Map<string, OnceKey>();
  /** The first errors that clients got. */
  readonly errors: string[] = [];
  /** What clients of etcd noticed about their leases. */
  readonly violations: string[] = [];
  readonly #options: WorkloadOptions;
  readonly #startedAtMs = performance.now();
  readonly #clients: KvClient[] = [];
  readonly #loops: Promise<void>[] = [];
  readonly #prefixes = new Set<string>();
  #isStopping = false;

  constructor(options: WorkloadOptions) {
    this.#options = options;
  }

  start(): void {
    for (let index = 0; index < this.#options.clients; index += 1) {
      this.#loops.push(this.#work(index));
    }
    this.#options.redis.forEach((address, index) => {
      this.#loops.push(this.#workByRedis(address, index));
    });
    this.#options.etcd?.forEach((address, index) => {
      this.#loops.push(this.#workByEtcd(address, index));
    });
  }

  /** Stops new operations, and waits for those in progress. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#loops);
    await Promise.all(this.#clients.map((client) => client.close()));
  }

  /** Reads every shared key once more after the faults. */
  async readEverything(): Promise<void> {
    const { endpoints, seed } = this.#options;
    const worker = this.#worker("last", seed, { ...PATIENT, endpoints });
    for (const prefix of this.#prefixes) await worker.list(prefix);
    await worker.kv.close();
  }

  async #work(index: number): Promise<void> {
    const seed = this.#options.seed * 1000 + index;
    const random = new SeededRandom(seed);
    const { endpoints, isSteady = false, calmMsMax = CALM_MS_MAX } = this.#options;
    const own = endpoints[(index >> 1) % endpoints.length];
    const knowsAll = isSteady || index % 2 === 0 || own === undefined;
    const worker = this.#worker(`c${index + 1}`, seed + 500, {
      ...((isSteady ? undefined : TEMPERS[index % TEMPERS.length]) ?? PATIENT),
      endpoints: knowsAll ? endpoints : [own],
    });
    this.#clients.push(worker.kv);
    const companions = COMPANIONS.map(
      (name) => new Worker(`c${index + 1}${name}`, worker.kv, this),
    );
    while (!this.#isStopping) {
      const workers = random.below(TOGETHER_EVERY) === 0 ? [worker, ...companions] : [worker];
      await Promise.all(workers.map((each) => this.#act(each, random)));
      await sleep(random.next() * calmMsMax);
    }
  }

  async #workByRedis(address: string, index: number): Promise<void> {
    const random = new SeededRandom(this.#options.seed * 1000 + 900 + index);
    const worker = new RedisWorker(`r${index + 1}`, address, this);
    while (!this.#isStopping) {
      const [key, other] = this.sharedKeys(random);
      await worker.act(key, other, random);
      await sleep(random.next() * CALM_MS_MAX * 2);
    }
    worker.close();
  }

  async #workByEtcd(address: string, index: number): Promise<void> {
    const random = new SeededRandom(this.#options.seed * 1000 + 800 + index);
    const link = new EtcdLink(address);
    const worker = new EtcdWorker(`e${index + 1}`, link, this, (index + 1) * LEASES_EACH);
    while (!this.#isStopping) {
      const [key, other] = this.sharedKeys(random);
      await worker.act(key, other, random);
      await sleep(random.next() * CALM_MS_MAX * 2);
    }
    this.violations.push(...worker.violations);
    link.close();
  }

  #worker(name: string, seed: number, temper: Temper & Pick<KvClientOptions, "endpoints">): Worker {
    const random = new SeededRandom(seed);
    const kv = new KvClient({
      ...temper,
      token: this.#options.token,
      batch: this.#options.batch,
      retry: { tryTimeoutMs: TRY_TIMEOUT_MS },
      random: () => random.next(),
    });
    return new Worker(name, kv, this);
  }

  shown(error: KvClientError): void {
    if (this.errors.length < ERRORS_KEPT) this.errors.push(`${error.name}: ${error.message}`);
  }

  /** Returns two of the keys that all clients currently share. They may be the same. */
  sharedKeys(random: SeededRandom): readonly [string, string] {
    const prefix = this.#prefix();
    return [this.#key(prefix, random), this.#key(prefix, random)];
  }

  /** Returns the prefix of the keys that all clients currently share. */
  #prefix(): string {
    const epoch = Math.floor((performance.now() - this.#startedAtMs) / EPOCH_MS);
    const prefix = `shared/${String(epoch).padStart(5, "0")}/`;
    this.#prefixes.add(prefix);
    return prefix;
  }

  #key(prefix: string, random: SeededRandom): string {
    return `${prefix}${random.below(SHARED_KEYS)}`;
  }

  async #act(worker: Worker, random: SeededRandom): Promise<void> {
    const prefix = this.#prefix();
    const key = this.#key(prefix, random);
    const bigBytes = random.below(BIG_EVERY) === 0 ? BIG_BYTES : 0;
    switch (random.below(20)) {
      case 0:
        return await worker.list(prefix);
      case 1:
      case 2:
        return await worker.delete(key);
      case 3:
      case 4:
      case 5:
      case 6:
      case 7:
        return await worker.get(key);
      case 8:
      case 9:
      case 10:
        return await worker.create(bigBytes);
      case 11:
        return await worker.replace(key, bigBytes);
      case 12:
        return await worker.put(key, bigBytes, true);
      default:
        return await worker.put(key, bigBytes, false);
    }
  }
}

/** One user of a client, which makes one operation at a time and records it. */
class Worker {
  readonly kv: KvClient;
  readonly #name: string;
  readonly #workload: Workload;
  #written = 0;
  /** The revisions that the client last saw of some keys, for conditional writes. */
  readonly #seen = new Map<string, number>();

  constructor(name: string, kv: KvClient, workload: Workload) {
    this.#name = name;
    this.kv = kv;
    this.#workload = workload;
  }

  async get(key: string): Promise<void> {
    const call = this.#workload.recorder.call(this.#name, { kind: "get", key });
    try {
      const entry = await this.kv.get(key);
      call.ok({ kind: "record", record: observedOf(entry, textOf) });
      if (entry !== undefined) this.#seen.set(key, entry.revision);
    } catch (error) {
      call[this.#outcomeOf(error)]();
    }
  }

  async list(prefix: string): Promise<void> {
    const call = this.#workload.recorder.call(this.#name, { kind: "list", prefix });
    try {
      const { items, revision } = await this.kv.list({ prefix });
      const shown = items.map((entry) => ({
        key: String(entry.key),
        record: observedOf(entry, textOf),
      }));
      call.ok({ kind: "list", items: shown, revision });
    } catch (error) {
      call[this.#outcomeOf(error)]();
    }
  }

  async put(key: string, bigBytes: number, ifAbsent: boolean): Promise<void> {
    const label = this.#label(bigBytes);
    const condition = ifAbsent ? { kind: "absent" as const } : { kind: "none" as const };
    await this.#put(key, label, condition);
  }

  /** Writes a key only if it has not changed since this client last read it. */
  async replace(key: string, bigBytes: number): Promise<void> {
    const revision = this.#seen.get(key);
    if (revision === undefined) return await this.get(key);
    await this.#put(key, this.#label(bigBytes), { kind: "revision", revision });
  }

  /** Writes a new key, which no client writes again. */
  async create(bigBytes: number): Promise<void> {
    const label = this.#label(bigBytes);
    const key = `${ONCE_PREFIX}${label}`;
    const outcome = await this.#put(key, label, { kind: "absent" });
    this.#workload.once.set(key, { label, outcome });
  }

  async delete(key: string): Promise<void> {
    const call = this.#workload.recorder.call(this.#name, { kind: "delete", key });
    const begunAtMs = performance.now();
    try {
      call.ok(outputOf(await this.kv.delete(key), textOf));
      this.#workload.pulse.acknowledged(begunAtMs);
    } catch (error) {
      call[this.#outcomeOf(error)]();
    }
  }

  async #put(key: string, label: string, condition: Condition): Promise<OnceKey["outcome"]> {
    const { recorder, pulse } = this.#workload;
    const call = recorder.call(this.#name, { kind: "put", key, value: label, condition });
    const begunAtMs = performance.now();
    try {
      const written = await this.kv.put(key, contentOf(label), optionsOf(condition));
      call.ok(outputOf(written, textOf));
      if (written.ok) this.#seen.set(key, written.revision);
      pulse.acknowledged(begunAtMs);
      return written.ok ? "ok" : "fail";
    } catch (error) {
      const outcome = this.#outcomeOf(error);
      call[outcome]();
      return outcome;
    }
  }

  #outcomeOf(error: unknown): "fail" | "unknown" {
    if (!(error instanceof KvClientError)) throw error;
    this.#workload.shown(error);
    return error.outcome === "not_applied" ? "fail" : "unknown";
  }

  #label(bigBytes: number): string {
    this.#written += 1;
    const name = `${this.#name}-${this.#written}`;
    return bigBytes === 0 ? name : `${name}~${bigBytes}`;
  }
}

function textOf({ value }: Entry): string {
  return labelOf(value);
}
