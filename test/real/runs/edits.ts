/** Measures the CPU time of one node for commands on a part of a small and of a large value. */
import assert from "node:assert/strict";
import { randomBytes, randomInt } from "node:crypto";
import { Redis } from "ioredis";
import { medianOf } from "../../../loadtest/comparison/figures.ts";
import { count, list, oneOf, program } from "../../../loadtest/options.ts";
import { cpuMicrosOf } from "../../../loadtest/processes/cpu-time.ts";
import { withCluster } from "../support/cluster-process.ts";

const ENGINES = ["memory", "disk"] as const;
const SMALL_BYTES = 1_000;
/** The most by which the large value may multiply the CPU time. */
const TIMES_MAX = 5;
const CONNECTIONS = 10;
const SEVEN_BITS = "for i = 1, 7 do redis.call('SETBIT', KEYS[1], ARGV[i], ARGV[8]) end";

/** `byte` draws a position in the value. */
type Load = (redis: Redis, key: string, byte: () => number) => Promise<unknown>;

const LOADS: Readonly<Record<string, Load>> = {
  SETBIT: (redis, key, byte) => redis.setbit(key, 8 * byte(), randomInt(2)),
  GETBIT: (redis, key, byte) => redis.getbit(key, 8 * byte()),
  BITFIELD: (redis, key, byte) => redis.call("BITFIELD", key, "INCRBY", "u8", 8 * byte(), 1),
  SETRANGE: (redis, key, byte) => redis.setrange(key, byte(), "x"),
  GETRANGE: (redis, key, byte) => {
    const first = byte();
    return redis.getrange(key, first, first + 9);
  },
  APPEND: (redis, key) => redis.append(key, "x"),
  STRLEN: (redis, key) => redis.strlen(key),
  EXPIRE: (redis, key) => redis.expire(key, 600),
  "MULTI with SETBIT and GETBIT": (redis, key, byte) =>
    redis
      .multi()
      .setbit(key, 8 * byte(), randomInt(2))
      .getbit(key, 8 * byte())
      .exec(),
  "script with seven SETBIT": (redis, key, byte) => {
    const offsets = Array.from({ length: 7 }, () => 8 * byte());
    return redis.eval(SEVEN_BITS, 1, key, ...offsets, randomInt(2));
  },
};

async function send(clients: readonly Redis[], calls: number, call: (redis: Redis) => unknown) {
  let left = calls;
  const work = async (redis: Redis): Promise<void> => {
    while (left-- > 0) await call(redis);
  };
  await Promise.all(clients.map(work));
}

export const RUN = program({
  details: `Prints the median of the rounds. Fails if a ratio is above ${TIMES_MAX}.`,
  options: {
    engines: list("the engines, by default both", oneOf(ENGINES)),
    mib: count("the size of the large value in MiB", 30),
    rounds: count("rounds, after one that warms up", 3),
    calls: count("calls in each round", 2_000),
  },
  run: async ({ engines = ENGINES, mib, rounds, calls }) => {
    let timesMost = 0;
    for (const engine of engines) {
      await withCluster({ nodes: 1, flags: ["--engine", engine] }, async (cluster) => {
        await cluster.settled();
        const url = `redis://${cluster.node(1).redis}`;
        const clients = Array.from({ length: CONNECTIONS }, () => new Redis(url));
        const used = (): number =>
          cpuMicrosOf([cluster.process(1).pid]) ?? assert.fail("needs Linux");
        const microsOf = async (load: Load, key: string, length: number): Promise<number> => {
          const before = used();
          await send(clients, calls, (redis) => load(redis, key, () => randomInt(length)));
          return (used() - before) / calls;
        };
        await clients[0]?.set("large", randomBytes(mib * 2 ** 20));
        for (const [name, load] of Object.entries(LOADS)) {
          const small: number[] = [];
          const large: number[] = [];
          for (let round = 0; round <= rounds; round += 1) {
            await clients[0]?.set("small", randomBytes(SMALL_BYTES));
            small.push(await microsOf(load, "small", SMALL_BYTES));
            large.push(await microsOf(load, "large", mib * 2 ** 20));
          }
          const [ofSmall = 0, ofLarge = 0] = [small, large].map((all) => medianOf(all.slice(1)));
          timesMost = Math.max(timesMost, ofLarge / ofSmall);
          const micros = `${ofSmall.toFixed(0)} µs in 1 kB, ${ofLarge.toFixed(0)} µs in ${mib} MiB`;
          console.log(`${engine}, ${name}: ${micros} (${(ofLarge / ofSmall).toFixed(1)} times)`);
        }
        for (const client of clients) client.disconnect();
      });
    }
    return timesMost > TIMES_MAX ? 1 : 0;
  },
});
