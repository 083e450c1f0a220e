/**
 * The process of the load (load.ts): a client at each node that sends one piece of long work after
 * the other. Large values have one writer, which uses the nodes in turn.
 * Its arguments are the load and the addresses.
 */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import Redis from "ioredis";
import type { Report } from "./load.ts";

const ELEMENTS = 50_000;
const VALUE_BYTES = 30 * 1024 * 1024;
const SCRIPT_MS = 1_000;
const SCRIPT = "local x = 0 for i = 1, tonumber(ARGV[1]) do x = x + i % 7 end return 1";
const SAMPLE_ROUNDS = 5_000_000;
/** What clients get when their node stops for an upgrade, or is stopped as a fault. */
const CLOSED = /Connection is closed|isn't writeable|this node is stopping; nothing was done/u;

type Command = readonly [name: string, ...words: (string | Buffer)[]];

const [load, ...addresses] = process.argv.slice(2);
const options = { maxRetriesPerRequest: 0, autoResendUnfulfilledCommands: false };
const clients = addresses.map((address) =>
  // A refused connection also fails the next command, which is counted.
  new Redis.Redis(`redis://${address}`, { ...options, retryStrategy: () => null }).on(
    "error",
    () => {},
  ),
);
process.on("disconnect", () => process.exit());
const script = load === "scripts" ? await scriptOfASecond() : undefined;
if (load === "values") await repeat(clients, [["SET", "large", Buffer.alloc(VALUE_BYTES, "v")]]);
await Promise.all(
  clients.map((client, at) => repeat([client], script ? [script] : largeCommands(`key${at}`))),
);

function report(message: Report): void {
  process.send?.(message);
}

async function scriptOfASecond(): Promise<Command> {
  let fastestMs = Number.POSITIVE_INFINITY;
  for (const client of clients) {
    const fromMs = performance.now();
    await client.eval(SCRIPT, 0, SAMPLE_ROUNDS);
    fastestMs = Math.min(fastestMs, performance.now() - fromMs);
  }
  return ["EVAL", SCRIPT, "0", `${Math.round((SAMPLE_ROUNDS * SCRIPT_MS) / fastestMs)}`];
}

async function repeat(used: readonly Redis.Redis[], commands: readonly Command[]): Promise<never> {
  for (let at = 0; ; at += 1) {
    const client = used[at % used.length];
    assert(client !== undefined);
    const id = clients.indexOf(client) + 1;
    const [name, ...words] = commands[at % commands.length] ?? ["PING"];
    try {
      if (client.status === "end") await client.connect();
      await client.callBuffer(name, words);
      report({ kind: "answer" });
    } catch (error) {
      const text = `${name} at node ${id}: ${error instanceof Error ? error.message : error}`;
      if (!CLOSED.test(text)) report({ kind: "error", text });
      await sleep(100);
    }
  }
}

function largeCommands(key: string): readonly Command[] {
  const numbers = Array.from({ length: ELEMENTS }, (_, at) => `${at}`);
  const pairs = numbers.flatMap((number) => [number, `element ${number}`]);
  const hash = `${key}:hash`;
  const sorted = `${key}:sorted`;
  const list = `${key}:list`;
  return [
    ["HSET", hash, ...pairs],
    ["HGETALL", hash],
    ["ZADD", sorted, ...pairs],
    ["RPUSH", list, ...numbers.map((number) => number.padEnd(100, "."))],
    ["ZREMRANGEBYSCORE", sorted, "1", "+inf"],
    ["LPOP", list, `${ELEMENTS}`],
  ];
}
