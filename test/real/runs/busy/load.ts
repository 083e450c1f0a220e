/**
 * Clients that overwrite random keys at one node. A write that no connection can take is dropped
 * as `unsent`: in a queue of the client's, every write would miss its timeout, whatever the server
 * does.
 */
import { randomBytes } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { keyName, seededRandom } from "../../../../loadtest/loads/key-space.ts";
import type { Outcome } from "./connection.ts";
import { Pool, type Protocol } from "./pool.ts";
import type { Data } from "./store.ts";

export interface Target {
  readonly protocol: Protocol;
  readonly address: string;
  readonly data: Data;
  readonly httpConnectionsMax: number;
  /** Stops the load. */
  readonly signal?: AbortSignal;
}

type Result = Outcome | "unsent";
export type Counts = Readonly<Record<Result | "offered", number>>;

const TEXT = Buffer.from(randomBytes(3 * 1024 * 1024).toString("base64"));
const random = seededRandom(1);
const SATURATING_CONNECTIONS = 4;
const OFFERING_CONNECTIONS = 100;
const TICK_MS = 5;
/** After a longer stall of this process, the writes that were due are not made up for. */
const BURST_MS_MAX = 500;
const RETRY_MS = 100;
const RETRIES_AT_ONCE = 500;

export class Load {
  readonly #counts = { offered: 0, succeeded: 0, refused: 0, unanswered: 0, unsent: 0 };
  readonly #data: Data;
  readonly #pool: Pool;
  readonly #signal: AbortSignal | undefined;
  readonly #retries: (() => void)[] = [];
  #timer: NodeJS.Timeout | undefined;
  #isStopped = false;

  constructor(target: Target, connections: number) {
    const { protocol, address, data, httpConnectionsMax, signal } = target;
    this.#signal = signal;
    this.#data = data;
    this.#pool = new Pool(
      protocol,
      address,
      protocol === "http" ? httpConnectionsMax : connections,
    );
  }

  /** Enough clients to keep a cluster busy, each of which waits for its answer. */
  static saturating(target: Target): Load {
    // A node executes one run of a Redis connection at a time, so a few cannot saturate it.
    const isRedis = target.protocol === "redis";
    const load = new Load(target, isRedis ? target.data.clients : SATURATING_CONNECTIONS);
    const next = (): void => load.#offer(Number.POSITIVE_INFINITY, next);
    for (let client = 0; client < target.data.clients; client += 1) next();
    return load;
  }

  /** Clients that do not wait for answers. Their retries add to the rate. */
  static offering(target: Target, perSecond: number, retries: number): Load {
    const load = new Load(target, OFFERING_CONNECTIONS);
    let lastMs = performance.now();
    let due = 0;
    load.#timer = setInterval(() => {
      const nowMs = performance.now();
      due += (perSecond * Math.min(nowMs - lastMs, BURST_MS_MAX)) / 1_000;
      lastMs = nowMs;
      for (; due >= 1; due -= 1) load.#offer(retries);
    }, TICK_MS);
    return load;
  }

  /** `offered` counts writes, and the others count their attempts. */
  get counts(): Counts {
    return { ...this.#counts };
  }

  /** Returns the counts per second during the next `seconds`. */
  async rates(seconds: number): Promise<Counts> {
    const before = this.counts;
    const fromMs = performance.now();
    await sleep(1_000 * seconds);
    const rate = (name: keyof Counts): number =>
      (1_000 * (this.#counts[name] - before[name])) / (performance.now() - fromMs);
    return {
      offered: rate("offered"),
      succeeded: rate("succeeded"),
      refused: rate("refused"),
      unanswered: rate("unanswered"),
      unsent: rate("unsent"),
    };
  }

  /** Makes a single attempt. */
  write(ended: (result: Result) => void): void {
    const { keys, valueBytes } = this.#data;
    const key = keyName(Math.floor(random() * keys));
    const from = Math.floor(random() * (TEXT.length - valueBytes));
    const value = TEXT.subarray(from, from + valueBytes);
    const end = (result: Result): void => {
      this.#counts[result] += 1;
      ended(result);
    };
    if (!this.#pool.write({ key, value, sentAtMs: performance.now(), end })) end("unsent");
  }

  /** Sends nothing more, but leaves the server with what it has got. */
  stop(): void {
    this.#isStopped = true;
    clearInterval(this.#timer);
  }

  /** Closes the connections when `use` has ended. */
  async during<Value>(use: (load: Load) => Promise<Value>): Promise<Value> {
    try {
      return await use(this);
    } finally {
      this.stop();
      this.#pool.close();
    }
  }

  /** Retries leave in portions, since a storm of them would hold this process for seconds. */
  #retryLater(attempt: () => void): void {
    if (this.#retries.push(attempt) === 1) setTimeout(this.#retrySome, RETRY_MS);
  }

  readonly #retrySome = (): void => {
    const due = this.#retries.splice(0, RETRIES_AT_ONCE);
    if (this.#retries.length > 0) setTimeout(this.#retrySome, RETRY_MS);
    for (const attempt of due) attempt();
  };

  #offer(retries: number, succeeded?: () => void): void {
    const attempt = (left: number): void => {
      if (this.#isStopped || this.#signal?.aborted === true) return;
      this.write((result) => {
        if (result === "succeeded") succeeded?.();
        else if (left > 0) this.#retryLater(() => attempt(left - 1));
      });
    };
    this.#counts.offered += 1;
    attempt(retries);
  }
}
