/**
 * Clients of the production HTTP application that can be stopped, like a laptop that sleeps or a
 * virtual machine that migrates. While a client is stopped, its timers do not fire and no answers
 * arrive. Clients and the cluster use virtual time. The clients' timers fire slightly early, like
 * those of Node.js.
 */
import type { ClientClock } from "../../../clients/clock.ts";
import { type Fetch, KvClient, type KvClientOptions } from "../../../clients/index.ts";
import { FakeClock } from "../../../clients/testing/fake-clock.ts";
import type { Clock } from "../../../raft/index.ts";
import { answerFetch, createApp, NodeHeaders } from "../../../server/api/http/index.ts";
import { FakeGateway } from "../../../server/api/http/testing/fake-gateway.ts";
import { encodeDelete } from "../../../server/kv/index.ts";

const TICK_MS = 100;
/** Node.js rounds delays down to whole milliseconds, and its event loop rarely updates the time. */
const EARLY_MS = 0.5;
const NO_KEY = encodeDelete({ key: "no such key" });

export class StallingWorld {
  readonly clock = new FakeClock();
  readonly gateway = new FakeGateway();
  readonly #fetch: Fetch;

  constructor() {
    const { clock, gateway } = this;
    gateway.clocks = {
      get clusterTime() {
        return 1_000 + Math.floor(clock.now());
      },
      wallTimeMs: 0,
    };
    const logger = {
      error: (fields: object, message: string): void => {
        throw new Error(`${message} ${JSON.stringify(fields)}`);
      },
    };
    const app = createApp({ gateway, clock: serverClock(clock), logger, version: "virtual" });
    const node = new NodeHeaders(gateway.status(), () => gateway.reader.revision);
    this.#fetch = (url, { method, headers, body, signal }) =>
      Promise.race([
        answerFetch(app, node, new Request(url, { method, headers, body, signal })),
        unanswered(signal),
      ]);
    this.#tick();
  }

  client(random: () => number): StallingClient {
    return new StallingClient(this.clock, this.#fetch, random);
  }

  /** Adds an entry, as a leader does when something is due. */
  #tick(): void {
    this.gateway.submit({ command: NO_KEY, forward: true }, () => {});
    this.clock.after(TICK_MS, () => this.#tick());
  }
}

class StallingClient implements ClientClock {
  readonly kv: KvClient;
  /** The dependencies of `kv`, which the command line needs, too. */
  readonly ports: Required<Pick<KvClientOptions, "clock" | "fetch" | "random">>;
  readonly #clock: FakeClock;
  #waiting: (() => void)[] | undefined;
  #isCutOff = false;

  constructor(clock: FakeClock, fetch: Fetch, random: () => number) {
    this.#clock = clock;
    this.ports = {
      clock: this,
      random,
      fetch: async (url, init) => {
        await this.#awake();
        if (this.#isCutOff) return await unanswered(init.signal);
        const response = await fetch(url, init);
        await this.#awake();
        return response;
      },
    };
    this.kv = new KvClient({ endpoints: "127.0.0.1:8001", ...this.ports });
  }

  now(): number {
    return this.#clock.now();
  }

  after(delayMs: number, run: () => void): () => void {
    let isCancelled = false;
    const fire = (): void => {
      if (isCancelled) return;
      if (this.#waiting === undefined) run();
      else this.#waiting.push(fire);
    };
    const cancel = this.#clock.after(Math.max(1, Math.trunc(delayMs)) - EARLY_MS, fire);
    return () => {
      isCancelled = true;
      cancel();
    };
  }

  stall(durationMs: number): void {
    if (this.#waiting !== undefined) return;
    this.#waiting = [];
    this.#clock.after(durationMs, () => {
      const waiting = this.#waiting ?? [];
      this.#waiting = undefined;
      for (const run of waiting) run();
    });
  }

  /** Loses everything that the client sends from now on. */
  cutOff(): void {
    this.#isCutOff = true;
  }

  /** Resolves when the client is not stopped. */
  async #awake(): Promise<void> {
    while (this.#waiting !== undefined) {
      const waiting = this.#waiting;
      await new Promise<void>((resolve) => waiting.push(resolve));
    }
  }
}

function unanswered(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    signal.addEventListener("abort", () => reject(new Error("aborted")));
  });
}

function serverClock(clock: FakeClock): Clock {
  return {
    now: () => clock.now(),
    after: (delayMs, run) => ({ cancel: clock.after(delayMs, run) }),
    every: () => {
      throw new Error("nothing of the application needs it");
    },
    soon: (run) => void setImmediate(run),
  };
}
