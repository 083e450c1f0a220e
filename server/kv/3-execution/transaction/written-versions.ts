/** Counts the versions that a command wrote. Old versions are removed in proportion. */
import type { NestedDone } from "../../2-commands/results/nested-result.ts";
import type { BlockDone, StepResult } from "../../2-commands/results/result.ts";

/** Returns the maximum number of written versions, including deletions. */
export function versionsIn(result: StepResult | BlockDone): number {
  switch (result.kind) {
    case "deleted":
      return result.deleted;
    case "rate":
      return 2;
    case "transaction":
    case "block": {
      if (result.results === "omitted") return 1;
      let versions = 0;
      for (const each of result.results) versions += versionsIn(each);
      return versions;
    }
    default:
      return 1;
  }
}

export function versionsInNested({ results }: NestedDone): number {
  let versions = 0;
  for (const result of results) {
    if (result.kind === "nested") versions += versionsInNested(result);
    else if (result.kind !== "read") versions += result.kind === "put" ? 1 : result.deleted;
  }
  return versions;
}
