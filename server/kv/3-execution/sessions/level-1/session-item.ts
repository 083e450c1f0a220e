/**
 * A session in the format of 0.1.0, in which each answer to a failed condition contained the whole
 * record, so that a snapshot could be as large as the size of a value times the number of answers.
 * Such a snapshot is read once, at the first start of a newer build: the records are checked
 * against the hash that includes them, and dropped.
 *
 * Id length 1 and id, principal length 1 and principal, birth 8, last use 8, lowest unanswered 8,
 * number of answers 2, then each answer: sequence 8, fingerprint 8, kind 1 and
 *
 *     put                revision 8, create revision 8, version 8
 *     deleted            deleted 8, revision 8
 *     condition failed   revision 8, 1 and the current record, or 0
 */

import { rangeOf } from "../../../1-store/bytes/byte-range.ts";
import type { FieldReader } from "../../../1-store/bytes/bytes.ts";
import { SnapshotFormatError } from "../../../1-store/errors.ts";
import type { HashSum } from "../../../1-store/hashes/hash-sum.ts";
import { hashFields, ITEM_KINDS } from "../../../1-store/hashes/state-hash.ts";
import { readRecord } from "../../../1-store/records/record-codec.ts";
import { toNumbers, type WriteResult } from "../remembered-result.ts";
import { NONE_WHOLE, RESULT_NUMBERS, type SessionState } from "../session.ts";

const RESULT_PUT = 1;
const RESULT_DELETED = 2;
const RESULT_CONDITION_FAILED = 3;

/** `sum` has hash version 1. */
export function readSessionItem1(reader: FieldReader, sum: HashSum): SessionState {
  const id = reader.rawLatin1(reader.u8());
  const principal = reader.rawLatin1(reader.u8());
  const birth = reader.uint();
  const lastUse = reader.uint();
  const lowestUnanswered = reader.uint();
  sum.begin(ITEM_KINDS.session);
  sum.latin1(id);
  sum.latin1(principal);
  sum.uint(birth);
  sum.uint(lastUse);
  sum.uint(lowestUnanswered);
  sum.add();
  const answers: number[] = [];
  for (let left = reader.u16(); left > 0; left -= 1) {
    const sequence = reader.uint();
    const fingerprint = reader.uint();
    sum.begin(ITEM_KINDS.answer);
    sum.latin1(id);
    sum.uint(sequence);
    sum.uint(fingerprint);
    const result = toNumbers(readResult1(reader, sum));
    sum.add();
    answers.push(sequence, fingerprint);
    for (let at = 0; at < RESULT_NUMBERS; at += 1) answers.push(result[at] ?? 0);
    // That release knew no fingerprints of requests.
    answers.push(0);
  }
  const whole = NONE_WHOLE;
  return { id, principal, source: 0, birth, lastUse, lowestUnanswered, answers, whole };
}

/** Hashes the fields in the order of version 1, the revision first. */
function readResult1(reader: FieldReader, sum: HashSum): WriteResult {
  const code = reader.u8();
  switch (code) {
    case RESULT_PUT: {
      const revision = reader.uint();
      const createRevision = reader.uint();
      const version = reader.uint();
      sum.uint(revision);
      sum.u8(code);
      sum.uint(createRevision);
      sum.uint(version);
      return { kind: "put", revision, createRevision, version };
    }
    case RESULT_DELETED: {
      const deleted = reader.uint();
      const revision = reader.uint();
      sum.uint(revision);
      sum.u8(code);
      sum.uint(deleted);
      return { kind: "deleted", deleted, revision };
    }
    case RESULT_CONDITION_FAILED: {
      const revision = reader.uint();
      const current = reader.u8() === 0 ? undefined : readRecord(reader);
      sum.uint(revision);
      sum.u8(code);
      if (current !== undefined) hashFields(sum, current, rangeOf(current.value.toString()));
      const currentRevision = current?.revision ?? 0;
      return { kind: "condition-failed", revision, currentRevision, current };
    }
    default:
      throw new SnapshotFormatError(`unknown kind of answer ${code}`);
  }
}
