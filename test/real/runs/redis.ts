/** Sends random commands to a redis-server and to this store, and compares the answers. */

import { count, one, oneOf, onOff, program } from "../../../loadtest/options.ts";
import { compareAtLimits } from "../../virtual/limits/compare-at-limits.ts";
import { compareReplies, type Difference } from "../support/redis/compare.ts";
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
    level: count(
      "the feature level of that cluster (the newest; an old one for every fourth seed)",
    ),
  },
  run: async ({ from, seeds, commands, together, scripts, type, limits, level }) => {
    const redis = await RedisServer.start();
    let differing = 0;
    let sent = 0;
    let refused = 0;
    const replay = [
      `replay: npm run long -- redis --commands ${commands}`,
      ...(limits ? ["--limits"] : [`--together ${together}`]),
      ...(level === undefined ? [] : [`--level ${level}`]),
      ...(scripts ? ["--scripts"] : []),
      ...(type === undefined ? [] : [`--type ${type}`]),
      "--seeds 1 --from",
    ].join(" ");
    for (let seed = from; seed < from + seeds; seed += 1) {
      if (limits) {
        const compared = await compareAtLimits(redis, seed, commands, level);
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

function print(seed: number, { words, redis, ours }: Difference): void {
  console.log(`seed ${seed}: ${JSON.stringify(words)}`);
  console.log(`  redis: ${JSON.stringify(redis)}\n  ours:  ${JSON.stringify(ours)}`);
}
