/**
 * Adds, claims and cancels the jobs of a queue with groups, and changes its settings and quota.
 * The specification has each result and the state after it judged (`LaneJudge`).
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import { LaneDraws } from "../../../../server/kv/3-execution/queues/testing/lane-draws.ts";
import { quotaToValue } from "../../../../server/kv/3-execution/system/quota-record.ts";
import type { KvResult, Operation } from "../../../../server/kv/index.ts";
import { LEVEL_13 } from "../../../../server/kv/testing/levels.ts";
import type { Cluster } from "../cluster.ts";
import { chance, exponential, fork } from "../environment/chance.ts";
import { WALL_CLOCK_MS } from "../node/node.ts";
import { LANE_QUEUE } from "../specification/lanes.ts";
import { BareCalls } from "./bare-calls.ts";
import type { Client } from "./client.ts";
import type { Intent } from "./operation.ts";
import { Standing } from "./standing.ts";

const THINK_MS = 40;
const UNDER_WAY_MAX = 3;
/** Outside the quota, since the judge expects each dead letter to move. */
const DEAD_QUEUE = `dead letters of the ${LANE_QUEUE}`;

export class LaneClient implements Client {
  readonly id: number;
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #standing: Standing;
  readonly #calls: BareCalls;
  readonly #draws: LaneDraws;
  #isStopped = false;
  #isFull = false;

  constructor(id: number, cluster: Cluster) {
    this.id = id;
    this.#cluster = cluster;
    this.#random = fork(cluster.seed, `lane client ${id}`);
    this.#standing = new Standing(cluster, id, this.#random);
    this.#calls = new BareCalls(cluster, this.#standing, this.#random);
    this.#draws = new LaneDraws(LANE_QUEUE, this.#random, THINK_MS, DEAD_QUEUE);
    this.#next();
  }

  get underWay(): number {
    return this.#standing.underWay;
  }

  stop(): void {
    this.#isStopped = true;
  }

  burst(): void {}

  lastWord(done: (isApplied: boolean) => void): void {
    const job = { kind: "add-job", key: LANE_QUEUE, value: "last", delayMs: 0, atMs: 0 } as const;
    this.#send(job, (result) => done(result?.kind === "elements" || result?.kind === "refused"));
  }

  #next(): void {
    this.#cluster.scheduler.after(exponential(this.#random, THINK_MS), () => {
      if (this.#isStopped) return;
      if (this.underWay < UNDER_WAY_MAX && this.#cluster.ledger.featureLevel >= LEVEL_13) {
        if (chance(this.#random, this.#isFull ? 0.1 : 0.01)) this.#changeQuota();
        const operation = this.#draws.draw(WALL_CLOCK_MS + this.#cluster.scheduler.nowMs);
        this.#send(operation, (result) => this.#draws.learn(operation, result));
      }
      this.#next();
    });
  }

  /** Sets a quota that the queue exceeds many times, or removes that quota. */
  #changeQuota(): void {
    this.#isFull = !this.#isFull;
    this.#calls.start(
      () => quotaIntent(this.#isFull),
      undefined,
      false,
      () => {},
    );
  }

  #send(operation: Operation<string>, done: (result: KvResult | undefined) => void): void {
    const intent = { kind: "operation", operation, stamp: undefined } as const;
    this.#calls.start(() => intent, undefined, false, done);
  }
}

function quotaIntent(isFull: boolean): Intent {
  const value = isFull ? quotaToValue({ bytesMax: 1 }) : undefined;
  const changes = [{ name: `quota/${LANE_QUEUE}`, value, ttlMs: 0 }];
  return { kind: "system", write: { compares: [], changes } };
}
