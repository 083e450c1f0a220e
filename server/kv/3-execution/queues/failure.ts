/**
 * The last failure of a job, from feature level 8 on. It is stored as four or five fields at the
 * end of the job's entry, so whatever moves, copies, exports or deletes a job does the same with
 * its failure.
 */
import { type ByteRange, textOf } from "../../1-store/bytes/byte-range.ts";
import type { ByteString } from "../../1-store/records/record.ts";
import type { EntryId } from "../../2-commands/command/stream-operation.ts";
import { millisecondsOf, textOfId } from "../formats/stream-id.ts";
import { packFields, unpackFields } from "../formats/stream-records.ts";

export interface Failure {
  /** The id that the job got when it was added, as text. */
  readonly firstId: string;
  readonly deliveries: number;
  /** On the leader's wall clock. */
  readonly time: number;
  /** Empty if the worker named none. */
  readonly error: ByteString;
  /** From feature level 13 on: the name of the queue that last made the job a dead letter. */
  readonly queue?: ByteString | undefined;
}

export interface SplitEntry {
  /** The entry as it was added. */
  readonly job: ByteString;
  readonly failure: Failure | undefined;
}

/** The error of a job whose last claim was neither acknowledged nor released. */
export const CLAIM_EXPIRED = "the claim expired";

const QUEUE_FIELD = "failure:queue";
const FAILURE_TEXTS = 8;
/** More than the four fields take with the longest error. */
const FAILURE_BYTES_MAX = 2_048;
const ID = /^\d{1,20}-\d{1,20}$/u;
const NUMBER = /^\d{1,15}$/u;

export function packFailure({ firstId, deliveries, time, error, queue }: Failure): ByteString {
  const fields = {
    "failure:firstId": firstId,
    "failure:deliveries": String(deliveries),
    "failure:time": String(time),
    "failure:error": error,
  };
  // A name may be long, and `isDeadLetter` looks only at the end of an entry.
  const first = queue === undefined ? [] : [QUEUE_FIELD, queue];
  return packFields([...first, ...Object.entries(fields).flat()]);
}

/** A Redis client can add any fields, so fields that only resemble a failure belong to the job. */
export function splitFailure(entry: ByteString): SplitEntry {
  const whole = { job: entry, failure: undefined };
  const texts = unpackFields(entry);
  if (texts.length <= FAILURE_TEXTS) return whole;
  const [, firstId = "", , deliveries = "", , time = "", , error = ""] = texts.slice(
    -FAILURE_TEXTS,
  );
  if (!ID.test(firstId) || !NUMBER.test(deliveries) || !NUMBER.test(time)) return whole;
  const hasQueue = texts.length > FAILURE_TEXTS + 2 && texts.at(-FAILURE_TEXTS - 2) === QUEUE_FIELD;
  const queue = hasQueue ? texts.at(-FAILURE_TEXTS - 1) : undefined;
  const failure = { firstId, deliveries: Number(deliveries), time: Number(time), error, queue };
  const ending = packFailure(failure);
  return entry.endsWith(ending) ? { job: entry.slice(0, -ending.length), failure } : whole;
}

/**
 * Whether the job got this id by failing in another queue. A job that was released has failed after
 * it got its id, and one that was moved back has failed before.
 */
export function isDeadLetter(id: EntryId, { bytes, from, to }: ByteRange): boolean {
  const ending = textOf({ bytes, from: Math.max(from, to - FAILURE_BYTES_MAX), to });
  return (
    ending.includes(packFields(["failure:time", String(millisecondsOf(id))])) &&
    !ending.includes(packFields(["failure:firstId", textOfId(id)]))
  );
}
