/** Sends random commands to a redis-server and to this store, and compares the answers. */

import { count, one, oneOf, onOff, program } from "../../../loadtest/options.ts";
import { compareAtLimits } from "../../virtual/limits/compare-at-limits.ts";
import { compareReplies, type Difference } from "../support/redis/compare.ts";
import { compareFields } from "../support/redis/compare-fields.ts";
import { FAMILIES } from "../support/redis/random-collections.ts";
import { RedisServer } from "../support/redis/redis-server.ts";

export const RUN = program({
  details:
    "Needs redis-server. Ends with code 1 when there are differences, after the commands that repeat them.",
  options: {
    from: count("the first seed", 1),
    seeds: count("how many seeds", 100),
    commands: count("commands for each seed", 1_000),
    together: count("up to how many commands are sent at once", 1),
    scripts: onOff("the commands are called from scripts"),
    type: one(
      "TYPE",
      "most commands are for this type (strings)",
      oneOf([...FAMILIES, "derived"] as const),
    ),
    limits: onOff("all types in a cluster with tiny limits and quotas; the data is compared, too"),
    fields: onOff("hashes whose fields expire, also in scripts and transactions; needs Redis 8.8"),
  },
  run: async ({ from, seeds, commands, together, scripts, type, limits, fields }) => {
    const redis = await RedisServer.start();
    if (fields) return withFields(redis, from, seeds, commands).finally(() => redis.stop());
    let differing = 0;
    let sent = 0;
    let refused = 0;
    const replay = [
      `replay: npm run long -- redis --commands ${commands}`,
      ...(limits ? ["--limits"] : [`--together ${together}`]),
      ...(scripts ? ["--scripts"] : []),
      ...(type === undefined ? [] : [`--type ${type}`]),
      "--seeds 1 --from",
    ].join(" ");
    for (let seed = from; seed < from + seeds; seed += 1) {
      if (limits) {
        const compared = await compareAtLimits(redis, seed, commands);
        sent += compared.commands;
        refused += compared.refused;
        if (compared.difference === undefined) continue;
        differing += 1;
        print(seed, compared.difference);
        for (const unit of compared.difference.after) console.log(`  ${JSON.stringify(unit)}`);
        console.log(`${replay} ${seed}`);
      } else {
        const kind = { family: type, together, inScripts: scripts };
        const differences = await compareReplies(redis, seed, commands, kind);
        differing += differences.length;
        for (const difference of differences) print(seed, difference);
        if (differences.length > 0) console.log(`${replay} ${seed}`);
      }
    }
    redis.stop();
    const share = ((100 * refused) / sent).toFixed(1);
    if (limits) console.log(`${refused} of ${sent} commands were refused for a limit (${share} %)`);
    console.log(`${seeds} seeds of ${commands} commands: ${differing} differences`);
    return differing === 0 ? 0 : 1;
  },
});

async function withFields(
  redis: RedisServer,
  from: number,
  seeds: number,
  commands: number,
): Promise<number> {
  const version = await redis.version();
  if (version.localeCompare("8.8", "en", { numeric: true }) < 0) {
    console.error(`--fields needs Redis 8.8 or later, but redis-server is ${version}`);
    return 1;
  }
  console.log(`Redis ${version}, seeds ${from} to ${from + seeds - 1}`);
  let differing = 0;
  let allExpired = 0;
  for (let seed = from; seed < from + seeds; seed += 1) {
    const { difference, expired } = await compareFields(redis, seed, commands);
    allExpired += expired;
    if (difference === undefined) continue;
    differing += 1;
    print(seed, difference);
    for (const words of difference.round) console.log(`  ${JSON.stringify(words)}`);
    console.log(
      `replay: npm run long -- redis --fields --commands ${commands} --seeds 1 --from ${seed}`,
    );
  }
  console.log(`at least ${allExpired} fields expired`);
  console.log(`${seeds} seeds of ${commands} commands: ${differing} differences`);
  return differing === 0 ? 0 : 1;
}

function print(seed: number, { words, redis, ours }: Difference): void {
  console.log(`seed ${seed}: ${JSON.stringify(words)}`);
  console.log(`  redis: ${JSON.stringify(redis)}\n  ours:  ${JSON.stringify(ours)}`);
}
