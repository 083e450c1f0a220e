/** Lists the keys that the effects of scripts will write, for collections/head-cache.ts. */
import { isSameKey } from "../../1-store/bytes/byte-range.ts";
import type { Block } from "../../2-commands/command/operation.ts";
import type { PlannedWrite } from "../collections/head-cache.ts";
import { keysWrittenBy } from "../operations/table.ts";

/** Fewer steps seldom repeat a key often enough. */
const STEPS_MIN = 32;

/** Returns undefined if the block must be executed without a cache. */
export function plannedWritesOf({ steps }: Block): readonly PlannedWrite[] | undefined {
  if (steps.length < STEPS_MIN) return undefined;
  const planned: PlannedWrite[] = [];
  for (const step of steps) {
    // A transaction, and most operations on two keys, hold one record while they look up the next.
    if (step.kind === "transaction" || "sources" in step.operation) return undefined;
    const { operation } = step;
    if (!("key" in operation)) continue;
    const { key } = operation;
    const isTrim = operation.kind === "change-stream" && operation.change.does === "trim";
    planned.push({ key, isCertain: !isTrim });
    for (const written of keysWrittenBy(operation)) {
      if (written === key) continue;
      if (operation.kind !== "move-item") return undefined;
      if (!isSameKey(key, written)) planned.push({ key: written, isCertain: true });
    }
  }
  return planned;
}
