import { test } from "node:test";
import { sized } from "../../../../raft/testing/sized.ts";
import { LOAD_NAMES } from "../workload/loads.ts";
import { writeBeside } from "./bystanders.ts";

for (const name of LOAD_NAMES) {
  test(`Beside ${name}, the leader stays and a small write waits for few others`, async (t) => {
    for (let seed = 1; seed <= sized(1, 10); seed += 1) {
      t.diagnostic(`seed ${seed}`);
      await writeBeside(seed, name);
    }
  });
}

test("A burst that one of five voters forwards over a thin link causes no election", async (t) => {
  for (const seed of [21, 440]) {
    t.diagnostic(`seed ${seed}`);
    await writeBeside(seed, "a thin link");
  }
});
