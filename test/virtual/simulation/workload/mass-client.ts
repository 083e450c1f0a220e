/**
 * Lets more keys or fields expire at one moment than an entry removes. Around that moment, it tries
 * to keep those that are removed last. The specification knows which attempts come too late.
 */
import type { SeededRandom } from "../../../../raft/index.ts";
import type { KvResult, Operation } from "../../../../server/kv/index.ts";
import { LEVEL_13 } from "../../../../server/kv/testing/levels.ts";
import type { Cluster } from "../cluster.ts";
import { chance, exponential, fork } from "../environment/chance.ts";
import { BareCalls } from "./bare-calls.ts";
import type { Client } from "./client.ts";
import type { Intent } from "./operation.ts";
import { Standing } from "./standing.ts";

const THINK_MS = 2_000;
const ROUNDS_MAX = 2;
const COUNT = 1_200;
const TTL_MS = 200;
/** The attempts begin this long after the request for the keys, and follow at this interval. */
const FIRST_ATTEMPT_MS = 170;
const ATTEMPT_MS = 4;
const ATTEMPTS = 25;
const HASH = "mass hash";
const TTL = { kind: "ttl", ttlMs: TTL_MS } as const;
const KEEPING = { expiry: { kind: "ttl", ttlMs: 2 * TTL_MS }, when: "always" } as const;
const NAMES = Array.from({ length: COUNT }, (_, at) => `mass ${COUNT + at}`);

export class MassClient implements Client {
  readonly id: number;
  readonly #cluster: Cluster;
  readonly #random: SeededRandom;
  readonly #standing: Standing;
  readonly #calls: BareCalls;
  #roundsLeft = ROUNDS_MAX;
  #isStopped = false;

  constructor(id: number, cluster: Cluster) {
    this.id = id;
    this.#cluster = cluster;
    this.#random = fork(cluster.seed, `mass client ${id}`);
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

  burst(): void {}

  lastWord(done: (isApplied: boolean) => void): void {
    this.#send(intentOf(putOf("mass")), (result) => done(result?.kind === "put"));
  }

  #next(): void {
    this.#cluster.scheduler.after(exponential(this.#random, THINK_MS), () => {
      if (this.#isStopped || this.#roundsLeft === 0) return;
      if (this.underWay === 0 && this.#cluster.ledger.featureLevel >= LEVEL_13) this.#round();
      this.#next();
    });
  }

  #round(): void {
    this.#roundsLeft -= 1;
    const isOfFields = chance(this.#random, 0.5);
    this.#send(isOfFields ? manyFields() : manyKeys());
    for (const [at, name] of NAMES.slice(-ATTEMPTS).entries()) {
      const attempt: Operation<string> = isOfFields
        ? { kind: "expire-fields", key: HASH, names: [name], ...KEEPING }
        : { kind: "set-expiry", key: name, ...KEEPING };
      this.#cluster.scheduler.after(FIRST_ATTEMPT_MS + at * ATTEMPT_MS, () => {
        if (!this.#isStopped) this.#send(intentOf(attempt));
      });
    }
  }

  #send(intent: Intent, done: (result: KvResult | undefined) => void = () => {}): void {
    this.#calls.start(() => intent, undefined, false, done);
  }
}

function manyKeys(): Intent {
  const transaction = { compares: [], whenMet: NAMES.map(putOf), otherwise: [] };
  return { kind: "transaction", transaction, stamp: undefined };
}

/** One field outlives the others, so that the hash does not end as a whole. */
function manyFields(): Intent {
  const due = NAMES.map((name) => ({ name, value: "", expiry: TTL }));
  const fields = [...due, { name: "last", value: "", expiry: KEEPING.expiry }];
  return intentOf({ kind: "set-fields", key: HASH, when: "always", replaces: true, fields });
}

function putOf(key: string): Operation<string> {
  const always = { condition: { kind: "none" }, wantPrevious: false } as const;
  return { kind: "put", key, value: "", type: "text", expiry: TTL, ...always };
}

function intentOf(operation: Operation<string>): Intent {
  return { kind: "operation", operation, stamp: undefined };
}
