/** Turns what a job's handler throws into text, for the job's failure and for the console. */
import { JOB_ERROR_BYTES_MAX } from "../contract/queue-contract.ts";
import { shown } from "../encoding/escapes.ts";
import { warn } from "../encoding/warnings.ts";
import type { ClusterCaller } from "../transport/caller.ts";

/** Errors can refer to each other, or have thousands of reasons. */
const REASONS_MAX = 16;
/** A long message leaves this much of a failure to its reasons. */
const REASON_BYTES = JOB_ERROR_BYTES_MAX / 2;
const PRINTED_MAX = 10;
const PRINTED_PER_MS = 60_000;

/**
 * Describes anything that a handler can throw, with its `cause` and its `errors`, in as much text
 * as a job keeps. `headline` replaces the text of the error itself.
 */
export function errorText(error: unknown, headline = textOf(error)): string {
  const reasons = cut(reasonsOf(error, new Set([error])), JOB_ERROR_BYTES_MAX);
  const reasonBytes = Math.min(new TextEncoder().encode(reasons).length, REASON_BYTES);
  return cut(cut(headline, JOB_ERROR_BYTES_MAX - reasonBytes) + reasons, JOB_ERROR_BYTES_MAX);
}

function reasonsOf(error: unknown, seen: Set<unknown>): string {
  const describe = (reason: unknown): readonly string[] => {
    if (reason === undefined || seen.has(reason) || seen.size > REASONS_MAX) return [];
    seen.add(reason);
    return [textOf(reason) + reasonsOf(reason, seen)];
  };
  try {
    // The JSON of a plain object has its reasons already.
    if (isPlain(error)) return "";
    const { cause, errors } = Object(error);
    const members = Array.isArray(errors) ? errors.slice(0, REASONS_MAX).flatMap(describe) : [];
    const list = members.length === 0 ? "" : ` [${members.join("; ")}]`;
    return [list, ...describe(cause)].join("; caused by ");
  } catch {
    // A getter has thrown, and the job must be released nevertheless.
    return "";
  }
}

function isPlain(error: unknown): boolean {
  return error instanceof Object && error.toString === Object.prototype.toString;
}

function textOf(error: unknown): string {
  try {
    return isPlain(error) ? String(JSON.stringify(error, withErrors)) : String(error);
  } catch {
    return "an error that has no text";
  }
}

/** JSON would show an error as `{}`. */
function withErrors(_name: string, value: unknown): unknown {
  return value instanceof Error ? String(value) : value;
}

function cut(text: string, bytesMax: number): string {
  const bytes = new TextEncoder().encode(text.slice(0, bytesMax));
  // As a stream, the decoder leaves out a character that was cut.
  return new TextDecoder().decode(bytes.subarray(0, bytesMax), { stream: true });
}

interface Printed {
  readonly sinceMs: number;
  count: number;
}

/** All workers of a client share the limit, since an outage fails all of them. */
const printedBy = new WeakMap<ClusterCaller, Printed>();

/** For a worker without `onError`. */
export function printError(caller: ClusterCaller, subject: string, error: unknown): void {
  const nowMs = caller.clock.now();
  const last = printedBy.get(caller);
  const isRecent = last !== undefined && nowMs - last.sinceMs < PRINTED_PER_MS;
  const printed = isRecent ? last : { sinceMs: nowMs, count: 0 };
  printedBy.set(caller, printed);
  printed.count += 1;
  if (printed.count <= PRINTED_MAX) warn(shown(`${subject}: ${errorText(error)}`));
  else if (printed.count === PRINTED_MAX + 1)
    warn("further errors of workers are not shown for up to a minute; onError gets all of them");
}
