/**
 * Shows that each row of test/real/options can fail. A row runs twice on nodes of its own: as in
 * the gate, and with the default in place of its option or setting.
 */
import { AssertionError } from "node:assert";
import { count, list, oneOf, program } from "../../../loadtest/options.ts";
import { Bench, type Withheld } from "../options/bench.ts";
import { type Row, titleOf } from "../options/row.ts";
import { TABLE } from "../options/table.ts";
import { NeverHappenedError } from "../support/cluster-process.ts";

const ROWS = TABLE.flatMap(({ rows }) => rows);

type Outcome =
  | { readonly kind: "passed" }
  /** The nodes ran, and the row did not see the effect. */
  | { readonly kind: "missed"; readonly reason: string }
  | { readonly kind: "broken"; readonly reason: string };

export const RUN = program({
  details: "It ends with code 1 if a row fails alone, or does not notice that it is ignored.",
  options: {
    only: list("the options and settings, such as maxWatches", oneOf(ROWS.map(subjectOf))),
    parallel: count("rows at a time", 4),
  },
  run: async ({ only, parallel }) => {
    const rows = ROWS.filter((row) => only?.includes(subjectOf(row)) ?? true);
    const waiting = [...rows];
    let proven = 0;
    const work = async (): Promise<void> => {
      for (let row = waiting.shift(); row !== undefined; row = waiting.shift()) {
        const { isProven, reason } = await prove(row);
        if (isProven) proven += 1;
        console.log(`${isProven ? "ok    " : "FAILED"} ${titleOf(row)}\n       ${reason}`);
      }
    };
    await Promise.all(Array.from({ length: parallel }, work));
    console.log(`${proven} of ${rows.length} rows pass alone, and fail if the node ignores them`);
    return proven === rows.length ? 0 : 1;
  },
});

function subjectOf(row: Row): string {
  return "option" in row ? row.option : row.setting;
}

async function prove(row: Row): Promise<{ readonly isProven: boolean; readonly reason: string }> {
  if (row.skip) return { isProven: false, reason: row.skip };
  const given = await outcomeOf(row, { kind: "nothing" });
  if (given.kind !== "passed") return { isProven: false, reason: `alone: ${given.reason}` };
  const ignored = await outcomeOf(row, withheldFor(row));
  if (ignored.kind === "passed") return { isProven: false, reason: "ignored: the row passes" };
  return { isProven: ignored.kind === "missed", reason: `ignored: ${ignored.reason}` };
}

function withheldFor(row: Row): Withheld {
  if ("setting" in row) return { kind: "setting", name: row.setting };
  return { kind: "options", options: { [row.option]: undefined, ...row.whenIgnored } };
}

async function outcomeOf(row: Row, withheld: Withheld): Promise<Outcome> {
  const bench = new Bench(withheld);
  try {
    await row.observe(bench);
    return { kind: "passed" };
  } catch (error) {
    const isMissed = error instanceof AssertionError || error instanceof NeverHappenedError;
    if (!isMissed) return { kind: "broken", reason: String(error) };
    return { kind: "missed", reason: error.message.replaceAll(/\s+/gu, " ").slice(0, 160) };
  } finally {
    await bench.close();
  }
}
