import { test } from "node:test";
import { sized } from "../../../../raft/testing/sized.ts";
import { replaceThinLeader } from "./thin-leader.ts";

test("The healthy nodes serve within 35 s after the leader's link has turned thin", async (t) => {
  for (let seed = 1; seed <= sized(1, 20); seed += 1) {
    t.diagnostic(`seed ${seed}`);
    await replaceThinLeader(seed);
  }
});
