/**
 * Tests the tests: plants every known bug in a copy of the sources, and checks that it is found.
 *
 * A bug counts as found if a seeded run reports a violation within 1,000 seeds, or if a named test
 * of the normal suite fails. The same run must pass without the bug.
 *
 * planted-bug.ts has the types of planted bugs, and catalogue.ts the list. source-tree.ts creates
 * the copies, find.ts runs a finder on one of them, and hunt.ts combines both.
 */
import { count, list, program, UsageError } from "../../../loadtest/options.ts";
import { PLANTED_BUGS } from "./catalogue.ts";
import { stopFinders } from "./find.ts";
import { Hunt } from "./hunt.ts";
import type { PlantedBug } from "./planted-bug.ts";
import { EditError, SourceTrees } from "./source-tree.ts";
import { type Outcome, rowOf, TABLE_HEAD } from "./table.ts";

export const RUN = program({
  details: "Prints a table. Ends with code 1 when a bug that can exist here is not found.",
  options: {
    bug: list("numbers of bugs (all)", bugsOf),
    jobs: count("finders at a time", 2),
  },
  run: async ({ bug, jobs }) => {
    const bugs = bug?.flat() ?? PLANTED_BUGS;
    const trees = new SourceTrees();
    process.once("exit", () => {
      stopFinders();
      trees.remove();
    });
    return report(await huntAll(bugs, new Hunt(trees), jobs));
  },
});

/** Variants of one fault share a number. */
function bugsOf(given: string): readonly PlantedBug[] {
  const bugs = PLANTED_BUGS.filter(({ number }) => String(number) === given);
  if (bugs.length === 0) throw new UsageError(`takes the number of a planted bug, not ${given}`);
  return bugs;
}

/** Runs several searches at a time, but prints their rows in the order of the list. */
async function huntAll(
  bugs: readonly PlantedBug[],
  hunt: Hunt,
  jobs: number,
): Promise<readonly Outcome[]> {
  const outcomes = new Map<PlantedBug, Outcome>();
  const waiting = [...bugs];
  const unprinted = [...bugs];
  const work = async (): Promise<void> => {
    for (let bug = waiting.shift(); bug !== undefined; bug = waiting.shift()) {
      outcomes.set(bug, await huntOne(bug, hunt));
      printRows(unprinted, outcomes);
    }
  };
  console.log(TABLE_HEAD);
  await Promise.all(Array.from({ length: jobs }, work));
  return [...outcomes.values()];
}

async function huntOne(bug: PlantedBug, hunt: Hunt): Promise<Outcome> {
  if ("reason" in bug) return { kind: "impossible", why: bug.reason };
  try {
    const { verdict, seconds } = await hunt.one(bug);
    if (verdict.kind === "found") return { ...verdict, seconds };
    return { kind: "not-found", why: `${verdict.by}: ${verdict.message}`, seconds };
  } catch (error) {
    if (error instanceof EditError) return { kind: "not-planted", why: error.message };
    throw error;
  }
}

function printRows(unprinted: PlantedBug[], outcomes: ReadonlyMap<PlantedBug, Outcome>): void {
  for (let bug = unprinted[0]; bug !== undefined; bug = unprinted[0]) {
    const outcome = outcomes.get(bug);
    if (outcome === undefined) return;
    console.log(rowOf(bug, outcome));
    unprinted.shift();
  }
}

/** Prints the totals and returns the exit code. */
function report(outcomes: readonly Outcome[]): number {
  const count = (kind: Outcome["kind"]): number =>
    outcomes.filter((outcome) => outcome.kind === kind).length;
  const missed = count("not-found") + count("not-planted");
  console.log(
    `\n${outcomes.length} bugs: ${count("found")} found, ${missed} not found, ` +
      `${count("impossible")} cannot exist here`,
  );
  return missed === 0 ? 0 : 1;
}
