/** Runs each row of the table on real nodes. */
import { after, describe, test } from "node:test";
import { Bench } from "./bench.ts";
import { titleOf } from "./row.ts";
import { TABLE } from "./table.ts";

/** Rows mostly wait for the timers of their nodes. */
const GROUPS_AT_A_TIME = 4;

describe("Options and settings on real nodes", { concurrency: GROUPS_AT_A_TIME }, () => {
  for (const { title, rows } of TABLE) {
    describe(title, { concurrency: 1 }, () => {
      const bench = new Bench();
      after(() => bench.close());
      for (const row of rows) {
        test(titleOf(row), { skip: row.skip ?? false }, () => row.observe(bench));
      }
    });
  }
});
