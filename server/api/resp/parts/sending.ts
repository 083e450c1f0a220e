/** How a run that has commands in parts goes to the log (../execution/write-run.ts). */
import {
  encodeOperation,
  encodeRun,
  type Run,
  type RunDone,
  type StepResult,
} from "../../../kv/index.ts";
import type { Action, Bytes, Write } from "../action.ts";

/** The log stops before a step that may compare too much, but only if another step is before it. */
const NO_STEP = {
  kind: "transaction",
  transaction: { compares: [], whenMet: [], otherwise: [] },
} as const;

/** Whether the action needs a run of its own. */
export function isRepeatedAlone(action: Action): boolean {
  if (action.kind !== "write" || action.parts === undefined) return false;
  return action.parts.isCut || !action.parts.stopsRun;
}

interface Sending {
  readonly command: Buffer;
  /** Returns the results that belong to the steps. */
  readonly ofSteps: (results: RunDone["results"]) => RunDone["results"];
}

/** `first` has the first of the steps. Undefined if they are sent like any others. */
export function sendingOf(
  { parts, step }: Write,
  steps: Run<Bytes>,
  hasBudget: boolean,
): Sending | undefined {
  if (parts?.isCut === true && step.kind === "operation") {
    return { command: encodeOperation(step.operation, {}), ofSteps: (results) => results };
  }
  const whenTooLong = hasBudget ? undefined : parts?.whenTooLong;
  if (whenTooLong === undefined) return undefined;
  const ofSteps: Sending["ofSteps"] = (results) => {
    if (results.length === 1) whenTooLong();
    return results.slice(1);
  };
  return { command: encodeRun([NO_STEP, ...steps], {}), ofSteps };
}

/** Whether the next run must repeat the action. The log has executed nothing behind it. */
export function goesOn({ parts }: Write, result: StepResult): boolean {
  if (parts === undefined) return false;
  if (result.kind !== "refused" || result.reason !== "over-budget") return !parts.isOver(result);
  parts.cut(result);
  return true;
}
