/** A client at each node that sends one piece of long work after the other. */
import { setTimeout as sleep } from "node:timers/promises";
import Redis from "ioredis";
import type { Cluster } from "../../support/cluster-process.ts";

export const LOADS = ["commands", "scripts"] as const;

const ELEMENTS = 50_000;
const SCRIPT_MS = 1_000;
const SCRIPT = "local x = 0 for i = 1, tonumber(ARGV[1]) do x = x + i % 7 end return 1";
const TRIAL_ROUNDS = 5_000_000;
/** What clients get when their node stops for an upgrade, or is stopped as a fault. */
const CLOSED = /Connection is closed|isn't writeable/u;

type Command = readonly [name: string, ...words: string[]];

export class Load {
  answered = 0;
  /** How often each error was the reply. */
  readonly errors = new Map<string, number>();
  readonly #clients: readonly Redis.Redis[];
  readonly #loops: Promise<void>[] = [];
  #isStopped = false;

  constructor(cluster: Cluster) {
    const options = { maxRetriesPerRequest: 0, autoResendUnfulfilledCommands: false };
    this.#clients = cluster.nodes.map(({ redis }) =>
      // A refused connection also fails the next command, which is counted.
      new Redis.Redis(`redis://${redis}`, { ...options, retryStrategy: () => null }).on(
        "error",
        () => {},
      ),
    );
  }

  async start(load: (typeof LOADS)[number]): Promise<void> {
    const script = load === "scripts" ? await this.#script() : undefined;
    for (const [at, client] of this.#clients.entries()) {
      this.#loops.push(this.#repeat(client, script ? [script] : largeCommands(`key${at}`)));
    }
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    for (const client of this.#clients) client.disconnect();
    await Promise.all(this.#loops);
  }

  /** Returns a script that takes a second on this machine. */
  async #script(): Promise<Command> {
    let fastestMs = Number.POSITIVE_INFINITY;
    for (const client of this.#clients) {
      const fromMs = performance.now();
      await client.eval(SCRIPT, 0, TRIAL_ROUNDS);
      fastestMs = Math.min(fastestMs, performance.now() - fromMs);
    }
    return ["EVAL", SCRIPT, "0", `${Math.round((TRIAL_ROUNDS * SCRIPT_MS) / fastestMs)}`];
  }

  async #repeat(client: Redis.Redis, commands: readonly Command[]): Promise<void> {
    for (let at = 0; !this.#isStopped; at = (at + 1) % commands.length) {
      const [name, ...words] = commands[at] ?? ["PING"];
      try {
        if (client.status === "end") await client.connect();
        await client.callBuffer(name, words);
        this.answered += 1;
      } catch (error) {
        const text = `${name}: ${error instanceof Error ? error.message : error}`;
        if (!CLOSED.test(text)) this.errors.set(text, (this.errors.get(text) ?? 0) + 1);
        await sleep(100);
      }
    }
  }
}

function largeCommands(key: string): readonly Command[] {
  const numbers = Array.from({ length: ELEMENTS }, (_, at) => `${at}`);
  const pairs = numbers.flatMap((number) => [number, `element ${number}`]);
  const [hash, sorted, list] = [`${key}:hash`, `${key}:sorted`, `${key}:list`];
  return [
    ["HSET", hash, ...pairs],
    ["HGETALL", hash],
    ["ZADD", sorted, ...pairs],
    ["RPUSH", list, ...numbers.map((number) => number.padEnd(100, "."))],
    ["ZREMRANGEBYSCORE", sorted, "1", "+inf"],
    ["LPOP", list, `${ELEMENTS}`],
  ];
}
