/** Chooses the waiting commands of a connection that are executed as one run (runs.ts). */

import type { ByteString } from "../../../kv/index.ts";
import { TextSet } from "../../../platform/text-map.ts";
import { type Action, weightOf } from "../action.ts";
import { RESP_LIMITS } from "../limits.ts";
import { isRepeatedAlone } from "../parts/sending.ts";
import { isShort, type Way, wayOf } from "./runs.ts";

export interface CompiledCommand {
  readonly action: Action;
  readonly words: readonly ByteString[];
  readonly bytes: number;
}

/** `commandAt` returns the waiting command at a position, and may compile it only then. */
export function nextRun(
  commandAt: (position: number) => CompiledCommand | undefined,
  commandsMax: number,
): readonly Action[] {
  const run: Action[] = [];
  let way: Way | undefined;
  let bytes = 0;
  let keys = 0;
  let expiredNames: TextSet | undefined;
  while (run.length < commandsMax) {
    const next = commandAt(run.length);
    if (next === undefined) return run;
    const { action } = next;
    bytes += next.bytes;
    keys += weightOf(action);
    const isMuch = bytes > RESP_LIMITS.runBytesMax || keys > RESP_LIMITS.runKeysMax;
    const isAlone = !isShort(action) || isRepeatedAlone(action);
    if (run.length > 0 && (isAlone || isMuch)) return run;
    // A key that is written with a time in the past lives until its run has ended.
    if (expiredNames !== undefined && mayUse(next, expiredNames)) return run;
    const own = action.kind === "now" ? undefined : wayOf(action);
    // An immediate reply joins any run but one of derived writes.
    const isApart =
      way === "derive" || own === "derive" || (way !== undefined && own !== undefined);
    if (run.length > 0 && isApart && own !== way) return run;
    way ??= own;
    run.push(action);
    if (isAlone || ("isLast" in action && action.isLast === true)) return run;
    if (action.kind === "write" && action.expiredNames !== undefined) {
      expiredNames ??= new TextSet();
      for (const name of action.expiredNames) expiredNames.add(name);
    }
  }
  return run;
}

function mayUse({ action, words }: CompiledCommand, names: TextSet): boolean {
  return action.kind === "exec" || words.some((word) => names.has(word));
}
