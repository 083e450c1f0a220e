/** Measures queues with groups: beside GroupMQ, and large ones beside a small one. */
import { count, program } from "../../options.ts";
import { machineLine } from "../../processes/machine.ts";
import { startRedis } from "../../systems/peers.ts";
import { costOfProgram, LIBRARIES, using } from "./ratios.ts";

export const RUN = program({
  details: "Needs test/real/libraries/install.sh.",
  options: { jobs: count("jobs to work off", 50_000), groups: count("their groups", 1_000) },
  run: async ({ jobs, groups }) => {
    console.log(machineLine());
    await using(startRedis({ hasReplica: true }), async (redis) => {
      const [, port = ""] = (await redis.address("redis")).split(":");
      const args = ["groupmq-time.mjs", port, `${jobs}`, `${groups}`];
      console.log(await costOfProgram(redis, LIBRARIES, args));
    });
    return 0;
  },
});
