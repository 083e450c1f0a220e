import { test } from "node:test";
import { sized } from "../../../../raft/testing/sized.ts";
import { changeLeader, WAYS } from "./planned-change.ts";

for (const way of WAYS) {
  for (const delayMs of [1, 10, 80]) {
    test(`A ${way} of the leader refuses no write, over links of ${delayMs} ms`, async (t) => {
      for (let seed = 1; seed <= sized(1, 10); seed += 1) {
        t.diagnostic(`seed ${seed}`);
        await changeLeader(seed, way, delayMs);
      }
    });
  }
}
