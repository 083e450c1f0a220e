/**
 * Sends large commands through ioredis, each to a random node: transactions, scripts, and commands
 * that are staged in several entries. Each gives all fields of this client's hash a new label, and
 * adds that label to a list. So the hash shows a command that was done in part, and the list one
 * that was done twice, lost, or done although it was refused.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
import type { SeededRandom } from "../../../../raft/index.ts";
import { REFUSED } from "./redis-worker.ts";

const FIELDS = 20_000;
const FIELDS_OF_A_STEP = 500;
/** With such values, a command has three megabytes. */
const STAGED_VALUE_BYTES = 150;
const CALM_MS_MAX = 3_000;
const ANSWERS_WITHIN_MS = 20_000;
const CONNECTS_WITHIN_MS = 700;
const SCRIPT = `for i = 0, ${FIELDS - 1} do redis.call('HSET', KEYS[1], i, ARGV[1]) end
return redis.call('RPUSH', KEYS[2], ARGV[1])`;
const KINDS = ["multi", "script", "staged"] as const;

export type LargeOutcome = "ok" | "fail" | "unknown";

export class LargeWorker {
  /** By label, which begins with the kind of the command. */
  readonly outcomes = new Map<string, LargeOutcome>();
  readonly violations: string[] = [];
  readonly #hash: string;
  readonly #list: string;
  readonly #addresses: readonly string[];
  readonly #random: SeededRandom;
  #loop: Promise<void> = Promise.resolve();
  #isStopping = false;

  constructor(name: string, addresses: readonly string[], random: SeededRandom) {
    this.#hash = `large/${name}/hash`;
    this.#list = `large/${name}/done`;
    this.#addresses = addresses;
    this.#random = random;
  }

  start(): void {
    this.#loop = this.#work();
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#loop;
  }

  /** Checks that the hash is as one command left it. Returns the labels of all that were done. */
  async check(): Promise<readonly string[] | undefined> {
    const acknowledged = [...this.outcomes].filter(([, outcome]) => outcome === "ok");
    const replies = await this.#withNode((redis) =>
      redis.multi().hvals(this.#hash).lrange(this.#list, 0, -1).exec().catch(unanswered),
    );
    const [values, done] = replies?.map(([, reply]) => reply) ?? [];
    if (!Array.isArray(values) || !Array.isArray(done)) return undefined;
    const labels = new Set(values.map((value: string) => value.trimEnd()));
    const isWhole = values.length === FIELDS && labels.size === 1 && labels.has(done.at(-1));
    const problems = [
      ...(isWhole || values.length + done.length === 0
        ? []
        : [`${values.length} fields have ${[...labels]} after ${done.at(-1)}`]),
      ...acknowledged.flatMap(([label]) => (done.includes(label) ? [] : [`${label} is lost`])),
      ...done.flatMap((label: string, at) => {
        if (done.indexOf(label) !== at) return [`${label} was done twice`];
        return this.outcomes.get(label) === "fail" ? [`${label} was refused, and done`] : [];
      }),
    ];
    this.violations.push(...problems.map((problem) => `${this.#hash}: ${problem}`));
    return done;
  }

  async #work(): Promise<void> {
    while (!this.#isStopping) {
      await sleep(this.#random.below(CALM_MS_MAX));
      await this.#withNode((redis) => this.#write(redis));
      await this.check();
    }
  }

  async #write(redis: Redis): Promise<void> {
    const kind = KINDS[this.outcomes.size % KINDS.length];
    const label = `${kind}-${this.outcomes.size}`;
    const value = kind === "staged" ? label.padEnd(STAGED_VALUE_BYTES) : label;
    try {
      if (kind === "script") await redis.eval(SCRIPT, 2, this.#hash, this.#list, label);
      else await this.#exec(redis, label, value);
      this.outcomes.set(label, "ok");
    } catch (error) {
      const wasRefused = error instanceof Error && REFUSED.test(error.message);
      this.outcomes.set(label, wasRefused ? "fail" : "unknown");
    }
  }

  async #exec(redis: Redis, label: string, value: string): Promise<void> {
    const multi = redis.multi();
    for (let from = 0; from < FIELDS; from += FIELDS_OF_A_STEP) {
      const pairs = Array.from({ length: FIELDS_OF_A_STEP }, (_, at) => [from + at, value]);
      multi.hset(this.#hash, ...pairs.flat());
    }
    const replies = await multi.rpush(this.#list, label).exec();
    for (const [error] of replies ?? []) if (error !== null) throw error;
  }

  /** Returns undefined if the node is away. A command is never repeated on another connection. */
  async #withNode<Result>(use: (redis: Redis) => Promise<Result>): Promise<Result | undefined> {
    const address = this.#addresses[this.#random.below(this.#addresses.length)];
    const redis = new Redis(`redis://${address}`, {
      lazyConnect: true,
      enableReadyCheck: false,
      retryStrategy: () => null,
      commandTimeout: ANSWERS_WITHIN_MS,
      connectTimeout: CONNECTS_WITHIN_MS,
    });
    // Callers that wait for an answer get the error, too.
    redis.on("error", unanswered);
    try {
      const isConnected = await redis.connect().then(() => true, unanswered);
      return isConnected ? await use(redis) : undefined;
    } finally {
      redis.disconnect();
    }
  }
}

/** Nodes are killed all the time, and a read without an answer proves nothing. */
function unanswered(): undefined {
  return undefined;
}
