/**
 * The linearizability checker. Record a history while clients work (`HistoryRecorder`), and then
 * require that it is linearizable (`requireLinearizable`). Histories can also be stored in files
 * (`formatHistory`, `parseHistory`), which verify.ts checks.
 */
import { type CheckOptions, checkHistory, type HistoryVerdict } from "./check-history.ts";
import type { HistoryOperation } from "./history.ts";
import { describeVerdict } from "./report.ts";

export { checkHistory } from "./check-history.ts";
export { observedOf, optionsOf, outputOf } from "./client-words.ts";
export type { Condition, HistoryOperation, Input, ObservedRecord, Output } from "./history.ts";
export { formatHistory } from "./history.ts";
export { HistoryRecorder, type RecordedCall } from "./history-recorder.ts";
export { describeVerdict } from "./report.ts";

export class NotLinearizableError extends Error {
  override readonly name = "NotLinearizableError";
  readonly code = "NOT_LINEARIZABLE";
  readonly verdict: HistoryVerdict;

  constructor(verdict: HistoryVerdict) {
    super(describeVerdict(verdict));
    this.verdict = verdict;
  }
}

/** Throws unless the history is linearizable. An undecided check is a failure, too. */
export function requireLinearizable(
  history: readonly HistoryOperation[],
  options?: CheckOptions,
): HistoryVerdict {
  const verdict = checkHistory(history, options);
  if (verdict.kind !== "linearizable") throw new NotLinearizableError(verdict);
  return verdict;
}
