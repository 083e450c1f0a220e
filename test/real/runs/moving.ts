/**
 * Moves a Redis with keys of all types in three databases here, and back into another Redis, as
 * docs/moving.md says. All keys are compared after each move.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Redis } from "ioredis";
import { count, onOff, program } from "../../../loadtest/options.ts";
import { freePorts } from "../../../loadtest/processes/free-ports.ts";
import { findProgram, outputOf, Program } from "../../../loadtest/processes/program.ts";
import { serverScript, until, withCluster } from "../support/cluster-process.ts";
import { compare, DATABASES, fill } from "../support/redis/whole-data.ts";
import { snippetsOf } from "../support/snippets.ts";
import { machineLine } from "./this-machine.ts";

const PROGRAMS = ["redis-server", "redis-cli"];
const SHAKE = "redis-shake";
const LIMIT_SECONDS = 3_600;
const PATIENCE = { limitMs: LIMIT_SECONDS * 1_000, everyMs: 200 };
const KEYS_PER_ROUND = 500;

export const RUN = program({
  details: `Needs ${PROGRAMS.join(", ")} and ${SHAKE} in the PATH.`,
  options: {
    keys: count("how many keys the Redis has", 1_000_000),
    nodes: count("how many nodes the cluster has", 3),
    live: onOff("move here with RedisShake while the Redis takes writes, instead of an import"),
    oneWay: onOff(`do not move back; an import needs no ${SHAKE}`),
  },
  run: async ({ keys, nodes, live, oneWay }) => {
    const needed = oneWay && !live ? PROGRAMS : [...PROGRAMS, SHAKE];
    const missing = needed.filter((name) => findProgram(name) === undefined);
    if (missing.length > 0) throw new Error(`there is no ${missing.join(" and no ")}`);
    console.log(machineLine());
    const directory = mkdtempSync(join(tmpdir(), "raft-kv-moving-"));
    const ports = await freePorts(2);
    const servers = ports.map((port) => {
      const args = [
        "--port",
        `${port}`,
        "--bind",
        "127.0.0.1",
        "--save",
        "",
        "--repl-diskless-sync-delay",
        "0",
      ];
      return new Program({ file: "redis-server", args, directory });
    });
    const [old = "", next = ""] = ports.map((port) => `127.0.0.1:${port}`);
    try {
      await withCluster({ nodes }, async (cluster) => {
        const here = cluster.node(nodes).redis;
        const source = new Redis(old);
        const ours = new Redis(here);
        const target = new Redis(next);
        try {
          await timed("filled the Redis", () => fill(source, 0, keys));
          const endpoint = cluster.urlOf(nodes);
          await timed("moved here", () =>
            live
              ? followLive(shake(directory, "sync_reader", old, here), source, ours, keys)
              : importFile(directory, old, endpoint),
          );
          await timed(
            "compared",
            async () => `${await compare(source, ours, live)} keys are the same`,
          );
          if (oneWay) return;
          await timed(
            "moved back",
            async () =>
              void (await outputOf(shake(directory, "scan_reader", here, next), LIMIT_SECONDS)),
          );
          await timed(
            "compared",
            async () => `${await compare(source, target, live)} keys are the same`,
          );
        } finally {
          for (const client of [source, ours, target]) client.disconnect();
        }
      });
      return 0;
    } finally {
      for (const server of servers) server.end();
      rmSync(directory, { recursive: true, maxRetries: 5 });
    }
  },
});

async function timed(what: string, work: () => Promise<unknown>): Promise<void> {
  const beginMs = performance.now();
  const told = await work();
  console.log(
    `${what} in ${Math.round((performance.now() - beginMs) / 1_000)} s${told ? `: ${told}` : ""}`,
  );
}

async function importFile(directory: string, from: string, endpoint: string): Promise<string> {
  const lines = [
    `redis-cli -u redis://${from} --rdb redis.rdb`,
    `RAFT_KV_ENDPOINTS=${endpoint} ${process.execPath} ${serverScript()} import --fast < redis.rdb`,
  ];
  await outputOf({ file: "sh", args: ["-ec", lines.join("\n")], directory }, LIMIT_SECONDS);
  return "by an import";
}

/** Returns the command for RedisShake with the settings of the page that have this reader. */
function shake(directory: string, reader: string, from: string, to: string) {
  const { text = "" } = snippetsOf("docs/moving.md").find((one) => one.text.includes(reader)) ?? {};
  const addresses = [from, to];
  writeFileSync(
    join(directory, "shake.toml"),
    text.replace(/127\.0\.0\.1:\d+/gu, () => addresses.shift() ?? ""),
  );
  return { file: SHAKE, args: ["shake.toml"], directory };
}

/** Creates, changes and deletes keys until the first copy is complete, and for some rounds more. */
async function followLive(
  command: ReturnType<typeof shake>,
  source: Redis,
  ours: Redis,
  keys: number,
): Promise<string> {
  const tool = new Program(command);
  let rounds = 0;
  const hasArrived = async (mark: string): Promise<boolean> => {
    tool.assertAlive();
    await source.select(DATABASES[0]);
    await source.set("mark", mark);
    return (await ours.get("mark")) === mark;
  };
  try {
    await until({ what: "RedisShake is a replica", ...PATIENCE }, async () => {
      tool.assertAlive();
      return (await source.info("replication")).includes("state=online") ? true : undefined;
    });
    for (let left = 20; left > 0; rounds += 1) {
      const first = (Math.ceil(keys / KEYS_PER_ROUND) + rounds) * KEYS_PER_ROUND;
      await fill(source, first, KEYS_PER_ROUND);
      await source
        .multi()
        .incr("counter")
        .spop(`set:${first + 2}`)
        .lpop(`list:${first + 1}`)
        .exec();
      await source.del(`hash:${first}`, `string:${first + 10}`);
      await source.set(`brief:${rounds}`, "x", "PX", 1);
      if ((await hasArrived("writing")) || rounds > 200) left -= 1;
    }
    await until({ what: "the last write arrives", ...PATIENCE }, async () =>
      (await hasArrived("done")) ? true : undefined,
    );
    return `by RedisShake, while ${rounds * KEYS_PER_ROUND} more keys were written`;
  } finally {
    tool.end();
  }
}
