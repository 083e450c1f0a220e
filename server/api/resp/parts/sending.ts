/** How a run that has commands in parts goes to the log (../execution/write-run.ts). */
import { encodeOperation, type StepResult } from "../../../kv/index.ts";
import type { Action, Write } from "../action.ts";

/** Whether the action needs a run of its own. */
export function isRepeatedAlone(action: Action): boolean {
  return action.kind === "write" && action.parts?.isCut === true;
}

/** A part is sent as a single operation. Returns undefined if the write is not cut into parts. */
export function commandOfPart({ parts, step }: Write): Buffer | undefined {
  if (parts?.isCut !== true || step.kind !== "operation") return undefined;
  return encodeOperation(step.operation, {});
}

/** Whether the next run must repeat the action. The log has executed nothing behind it. */
export function goesOn({ parts }: Write, result: StepResult): boolean {
  if (parts === undefined) return false;
  if (result.kind !== "refused" || result.reason !== "over-budget") return !parts.isOver(result);
  parts.cut(result);
  return true;
}
