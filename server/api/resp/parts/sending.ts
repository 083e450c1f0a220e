/** How a run that has commands in parts goes to the log (../execution/write-run.ts). */
import { encodeOperation, type RunDone, type StepResult } from "../../../kv/index.ts";
import type { Action, Write } from "../action.ts";

/** Whether the action needs a run of its own. */
export function isRepeatedAlone(action: Action): boolean {
  if (action.kind !== "write" || action.parts === undefined) return false;
  return action.parts.isCut || !action.parts.stopsRun;
}

export interface Sending {
  readonly command: Buffer;
  /** Returns the results that belong to the steps. */
  readonly ofSteps: (results: RunDone["results"]) => RunDone["results"];
}

/** A part is sent as a single operation. Returns undefined if the write is not cut into parts. */
export function sendingOfPart({ parts, step }: Write): Sending | undefined {
  if (parts?.isCut !== true || step.kind !== "operation") return undefined;
  return { command: encodeOperation(step.operation, {}), ofSteps: (results) => results };
}

/** Whether the next run must repeat the action. The log has executed nothing behind it. */
export function goesOn({ parts }: Write, result: StepResult): boolean {
  if (parts === undefined) return false;
  if (result.kind !== "refused" || result.reason !== "over-budget") return !parts.isOver(result);
  parts.cut(result);
  return true;
}
