/**
 * Writes and reads more keys than a quota that evicts has room for, and changes that quota and a
 * narrower one meanwhile. The specification knows which writes are refused, and which keys may go.
 */

import type { SeededRandom } from "../../../../raft/index.ts";
import type { KvResult } from "../../../../server/kv/index.ts";
import type { Cluster } from "../cluster.ts";
import { chance, exponential, fork, pick } from "../environment/chance.ts";
import { BareCalls } from "./bare-calls.ts";
import type { Client } from "./client.ts";
import type { Intent } from "./operation.ts";
import { Standing } from "./standing.ts";

const THINK_MS = 50;
const UNDER_WAY_MAX = 6;
const CACHE = "cache ";
const NARROWER = "cache kept ";
const OF_QUEUE = [`${CACHE}q:once/`, `${CACHE}q:schedule/`] as const;
const QUEUE_VALUES = ["", '{"after":1}'] as const;
/** The last of these lies just outside the quotas. */
const PREFIXES = [CACHE, CACHE, CACHE, CACHE, ...OF_QUEUE, NARROWER, "cache"] as const;
const POLICIES = ["allkeys", "allkeys", "volatile", ""] as const;
const READ = { consistency: "stale", minRevision: 0, forward: true } as const;

export class CacheClient implements Client {
  readonly id: number;
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #standing: Standing;
  readonly #calls: BareCalls;
  #hasQuota = false;
  #isStopped = false;

  constructor(id: number, cluster: Cluster) {
    this.id = id;
    this.#cluster = cluster;
    this.#random = fork(cluster.seed, `cache client ${id}`);
    this.#standing = new Standing(cluster, id, this.#random);
    this.#calls = new BareCalls(cluster, this.#standing, this.#random);
    this.#next();
  }

  get underWay(): number {
    return this.#standing.underWay;
  }

  stop(): void {
    this.#isStopped = true;
  }

  burst(operations: number): void {
    for (let left = operations; left > 0; left -= 1) this.#act();
  }

  lastWord(done: (isApplied: boolean) => void): void {
    this.#send(this.#put("cache"), (result) => done(result?.kind === "put"));
  }

  #next(): void {
    this.#cluster.scheduler.after(exponential(this.#random, THINK_MS), () => {
      if (this.#isStopped) return;
      if (this.underWay < UNDER_WAY_MAX) this.#act();
      this.#next();
    });
  }

  #act(): void {
    if (!this.#cluster.ledger.isServed) return;
    const key = pick(this.#random, PREFIXES) + this.#random.below(20);
    if (!this.#hasQuota || chance(this.#random, 0.04)) this.#changeQuota();
    else if (chance(this.#random, 0.3)) this.#read(key);
    else this.#send(this.#put(key), () => {});
  }

  #put(key: string): Intent {
    const ttlMs = pick(this.#random, [0, 500, 60_000, 60_000]);
    const expiry = ttlMs === 0 ? ({ kind: "none" } as const) : ({ kind: "ttl", ttlMs } as const);
    const value = chance(this.#random, 0.3)
      ? pick(this.#random, QUEUE_VALUES)
      : "v".repeat(this.#random.below(200));
    const always = { condition: { kind: "none" }, wantPrevious: false } as const;
    const operation = { kind: "put", key, value, type: "text", expiry, ...always } as const;
    return { kind: "operation", operation, stamp: undefined };
  }

  #read(key: string): void {
    this.#cluster.read(this.#standing.chooseNode(1), READ, (outcome, process) => {
      if (outcome.kind !== "granted" || process === undefined) return;
      const { reader, appliedIndex, revision } = process.machine;
      const record = reader.get(key);
      reader.noteRead(key, record !== undefined);
      this.#cluster.ledger.read(key, record, appliedIndex, revision);
    });
  }

  #changeQuota(): void {
    const random = this.#random;
    const prefix = this.#hasQuota && chance(random, 0.5) ? NARROWER : CACHE;
    const limits = pick(random, [`0 ${4 + random.below(8)}`, `${1_500 + random.below(3_000)} 0`]);
    const policy = this.#hasQuota ? pick(random, POLICIES) : "allkeys";
    const isRemoved = prefix === NARROWER && chance(random, 0.3);
    const value = isRemoved ? undefined : `${limits} 0 0 ${policy}`.trimEnd();
    const changes = [{ name: `quota/${prefix}`, value, ttlMs: 0 }];
    this.#send({ kind: "system", write: { compares: [], changes } }, (result) => {
      this.#hasQuota ||= result?.kind === "transaction";
    });
  }

  #send(intent: Intent, done: (result: KvResult | undefined) => void): void {
    this.#calls.start(() => intent, undefined, true, done);
  }
}
