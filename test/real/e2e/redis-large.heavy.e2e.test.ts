/** A small version of `npm run long -- large`, with more elements than level 5 allows. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { skipWithoutProgram } from "../support/programs.ts";
import { electionsDuring } from "../support/redis/large-cluster.ts";
import { compareLarge } from "../support/redis/large-commands.ts";
import { RedisServer } from "../support/redis/redis-server.ts";

/** Other tests share the machine, and after an election the outcome of a script is unknown. */
const TIMING = ["--election-timeout-ms", "1000"];
const skip = skipWithoutProgram("redis-server");

test("large commands through a follower have the replies of Redis", { skip }, async (context) => {
  const redis = await RedisServer.start();
  context.after(() => redis.stop());
  const compare = async (port: number): Promise<void> => {
    for await (const { title, difference } of compareLarge({ path: redis.path }, { port }, 5_100)) {
      assert.equal(difference, undefined, `${title}\n${difference}`);
    }
  };
  await electionsDuring("memory", compare, TIMING);
});
